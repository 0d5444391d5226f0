using Microsoft.Playwright;

namespace Fabric.Browser;

/// <summary>How somebody looks at the page.</summary>
public sealed record Look(int Width = 1280, int Height = 800, ColorScheme Colors = ColorScheme.Light);

/// <summary>The machine's own Chromium: CHROMIUM names it, or else it is on PATH. Playwright would have to download one.</summary>
public sealed class Chromium : IAsyncDisposable
{
    public const float PatienceMilliseconds = 30_000;

    private static readonly string? s_program = Environment.GetEnvironmentVariable("CHROMIUM") ?? (Environment.GetEnvironmentVariable("PATH") ?? "")
        .Split(':').SelectMany(folder => new[] { "chromium", "chromium-browser", "google-chrome" }.Select(name => Path.Combine(folder, name)))
        .FirstOrDefault(File.Exists);

    private readonly IPlaywright _playwright;
    private readonly IBrowser _browser;

    private Chromium(IPlaywright playwright, IBrowser browser) => (_playwright, _browser) = (playwright, browser);

    /// <summary>Why there is none; null: there is one.</summary>
    public static string? Missing => s_program is null ? "there is no chromium on PATH, and CHROMIUM names none" : null;

    public static async Task<Chromium> LaunchAsync()
    {
        // The machine may have much else to do.
        Assertions.SetDefaultExpectTimeout(PatienceMilliseconds);
        var playwright = await Playwright.CreateAsync();
        return new Chromium(playwright, await playwright.Chromium.LaunchAsync(new BrowserTypeLaunchOptions
        {
            ExecutablePath = s_program,
            // Else it looks for its maker's hosts.
            Args = ["--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update", "--disable-sync", "--disable-gpu"],
        }));
    }

    /// <summary>A person with a browser of their own: it shares no storage with other windows.</summary>
    /// <param name="baseUrl">What addresses without a host mean.</param>
    /// <param name="storage">That of another person (<see cref="IBrowserContext.StorageStateAsync"/>).</param>
    public async Task<IBrowserContext> OpenAsync(Look look, string? baseUrl = null, string? storage = null)
    {
        var context = await _browser.NewContextAsync(new BrowserNewContextOptions
        {
            BaseURL = baseUrl,
            StorageState = storage,
            ViewportSize = new ViewportSize { Width = look.Width, Height = look.Height },
            ColorScheme = look.Colors,
            ReducedMotion = ReducedMotion.Reduce,
            Locale = "en-GB",
            TimezoneId = "UTC",
        });
        context.SetDefaultTimeout(PatienceMilliseconds);
        return context;
    }

    public async ValueTask DisposeAsync()
    {
        await _browser.DisposeAsync();
        _playwright.Dispose();
    }
}
