using System.Collections.Concurrent;
using Fabric.Lab;
using Microsoft.Playwright;

namespace Fabric.Browser;

/// <summary>A browser window of a person who has never been on the page. A picture is kept of what it shows when a test fails.</summary>
public sealed class Window : IAsyncDisposable
{
    private const int MostErrors = 10;

    private readonly IBrowserContext _context;
    private readonly ConcurrentQueue<string> _requests = [];
    private readonly ConcurrentQueue<string> _errors = [];

    private Window(IBrowserContext context, IPage page)
    {
        (_context, Page) = (context, page);
        context.Request += (_, request) => _requests.Enqueue(request.Url);
        page.WebSocket += (_, socket) => _requests.Enqueue(socket.Url);
        page.Console += (_, message) =>
        {
            if (message.Type == "error")
                _errors.Enqueue(message.Text);
        };
        page.PageError += (_, error) => _errors.Enqueue(error);
        page.Dialog += (_, dialog) => _errors.Enqueue($"a dialog said {dialog.Message}");
    }

    public static string Pictures { get; } = Path.Combine(LabCheckout.Root, "TestResults", "pictures");

    public IPage Page { get; }

    public static async Task<Window> OpenAsync(Chromium chromium, Look? look = null, string? baseUrl = null, string? storage = null)
    {
        var context = await chromium.OpenAsync(look ?? new Look(), baseUrl, storage);
        return new Window(context, await context.NewPageAsync());
    }

    /// <summary>What lets the person in again, in another window too.</summary>
    public Task<string> StorageAsync() => _context.StorageStateAsync();

    /// <summary>Runs a test's body. Whatever it does, nothing may be asked of another machine, and no script may complain.</summary>
    /// <param name="name">The test's. Its failure names the picture, which is called so too.</param>
    /// <param name="expectsErrors">Whether the page is to lose its server.</param>
    public async Task TestAsync(string name, Func<IPage, Task> body, bool expectsErrors = false)
    {
        try
        {
            await body(Page);
            Assert.All(_requests, r => Assert.True(new Uri(r) is { IsLoopback: true } or { Scheme: "data" or "blob" }, $"the page asked for {r}"));
            Assert.True(expectsErrors || _errors.Count == 0, "a script has complained");
        }
        catch (Exception e) when (e is not SkipException)
        {
            var picture = Path.Combine(Pictures, $"{name}.png");
            await Page.ScreenshotAsync(new PageScreenshotOptions { Path = picture, FullPage = true });
            throw new WindowException($"{e.Message}\npicture: {picture}, of {Page.Url}\n{string.Join('\n', _errors.TakeLast(MostErrors))}", e);
        }
    }

    public ValueTask DisposeAsync() => _context.DisposeAsync();
}

/// <summary>A test failed; the message also names the picture of the page.</summary>
public sealed class WindowException(string message, Exception cause) : Exception(message, cause);
