using System.Diagnostics;
using System.Globalization;
using Fabric.Browser;
using Microsoft.Playwright;

namespace Fabric.Bench;

/// <summary>How the web UI of a large cluster behaves in a real browser: its first picture, a drag of the timeline, and memory.</summary>
internal static class PageBenchmark
{
    private const float PatienceMilliseconds = 180_000;

    private const string Draw = "() => document.querySelector('main svg') && document.querySelector('input[type=range]')";

    private const string Complete = "() => document.querySelector('main .pod, main .box .note') && ![...document.querySelectorAll('main .note')].some(n => n.textContent == '…')";

    /// <summary>Notes when the view changed last.</summary>
    private const string Observe = """
        () => {
          window.changed = performance.now();
          new MutationObserver(() => window.changed = performance.now())
            .observe(document.querySelector('main'), { subtree: true, childList: true, attributes: true, characterData: true });
        }
        """;

    /// <summary>Nothing is loading, and nothing has changed for a second, so the view is complete.</summary>
    private const string Settled = """
        began => window.changed > began && !document.querySelector('main [aria-busy=true]') && performance.now() - window.changed > 1000
          && window.changed - began
        """;

    /// <param name="folder">Where a cluster's journals are (<see cref="MadeUpCluster.WriteAsync"/>); null: they are made up for this run.</param>
    public static async Task RunAsync(Results results, string? folder, int rounds)
    {
        if (Chromium.Missing is { } missing)
        {
            Results.Progress($"page: skipped, {missing}");
            return;
        }
        var cluster = Scale.Of(MadeUpCluster.Large, new MadeUpCluster(nodes: 3, podsOfNode: 50, events: 15_000));
        var made = Directory.CreateTempSubdirectory("fab-t");
        try
        {
            if (folder is null)
                await cluster.WriteAsync(folder = made.CreateSubdirectory("journals").FullName);
            string[] journals = [.. Directory.GetFiles(folder, "journal.db", SearchOption.AllDirectories).Order(StringComparer.Ordinal)];
            await MeasureAsync(results, journals, rounds);
        }
        finally
        {
            made.Delete(recursive: true);
        }
    }

    private static async Task MeasureAsync(Results results, string[] journals, int rounds)
    {
        var (starts, pictures, wholes, drags) = (new Samples(), new Samples(), new Samples(), new Samples());
        var worked = new Samples();
        await using var chromium = await Chromium.LaunchAsync();
        var (window, server) = (0L, 0L);
        for (var round = 0; round < rounds; round++)
        {
            await using var person = await chromium.OpenAsync(new Look());
            person.SetDefaultTimeout(PatienceMilliseconds);
            var page = await person.NewPageAsync();
            var began = Stopwatch.GetTimestamp();
            using var command = await UiCommand.StartAsync(journals);
            starts.Add(began);
            began = Stopwatch.GetTimestamp();
            await page.GotoAsync($"{command.Link}");
            await page.WaitForFunctionAsync(Draw);
            pictures.Add(began);
            await page.WaitForFunctionAsync(Complete);
            wholes.Add(began);
            worked.Add(Process.GetProcessById(command.Pid).TotalProcessorTime);
            await DragAsync(page, drags);
            window = Math.Max(window, Renderers());
            server = Math.Max(server, Resident(command.Pid));
        }
        results.Add(new ResultRow("fabric ui, until it prints the link", "ms", starts.Median.TotalMilliseconds, null, null, "", null));
        results.Add(new ResultRow("the link is opened, until timeline and nodes are there", "ms", pictures.Median.TotalMilliseconds, null, null, "", 2000));
        results.Add(new ResultRow("the link is opened, until all pods are there", "ms", wholes.Median.TotalMilliseconds, null, null, "", 2000));
        results.Add(new ResultRow("processor time of fabric ui, until then", "ms", worked.Median.TotalMilliseconds, null, null, "", null));
        results.Add(new ResultRow("the timeline is dragged, until all has followed", "ms",
            drags.Median.TotalMilliseconds, drags.P99.TotalMilliseconds, null, "", 500));
        results.Add(new ResultRow("memory of the browser's window", "MB", window / 1e6, null, null, "", 300));
        results.Add(new ResultRow("memory of fabric ui", "MB", server / 1e6, null, null, "", 400));
    }

    /// <summary>Drags to several moments of the day, as a person with a mouse does.</summary>
    private static async Task DragAsync(IPage page, Samples drags)
    {
        await page.EvaluateAsync(Observe);
        await page.WaitForFunctionAsync(Settled, 0);
        var timeline = (await page.GetByRole(AriaRole.Slider, new() { Name = "Moment" }).BoundingBoxAsync())!;
        var (x, y) = (timeline.X + timeline.Width - 4, timeline.Y + timeline.Height / 2);
        foreach (var to in new[] { 0.8f, 0.3f, 0.55f, 0.15f })
        {
            await page.Mouse.MoveAsync(x, y);
            await page.Mouse.DownAsync();
            x = timeline.X + to * timeline.Width;
            await page.Mouse.MoveAsync(x, y, new MouseMoveOptions { Steps = 10 });
            await page.Mouse.UpAsync();
            var began = await page.EvaluateAsync<double>("performance.now()");
            var took = await page.WaitForFunctionAsync(Settled, began);
            drags.Add(TimeSpan.FromMilliseconds(await took.JsonValueAsync<double>()));
        }
    }

    /// <summary>What the browser's windows have in memory. What several processes share counts in parts.</summary>
    private static long Renderers()
    {
        var parents = Directory.GetDirectories("/proc").Select(Path.GetFileName).Where(p => int.TryParse(p, out _)).ToDictionary(p => p!, ParentOf);
        return parents.Keys.Where(IsOwn).Sum(p => Read($"/proc/{p}/cmdline").Contains("--type=renderer", StringComparison.Ordinal)
            ? Number($"/proc/{p}/smaps_rollup", "Pss:")
            : 0);

        bool IsOwn(string pid)
        {
            while (parents.TryGetValue(pid, out var parent) && parent != $"{Environment.ProcessId}")
                pid = parent;
            return parents.ContainsKey(pid);
        }
    }

    // After the last bracket: the state, then the parent (proc(5)). A program's name may hold anything.
    private static string ParentOf(string? pid) => Read($"/proc/{pid}/stat").Split(')')[^1].Split(' ').ElementAtOrDefault(2) ?? "0";

    private static string Read(string file)
    {
        try
        {
            return File.ReadAllText(file);
        }
        catch (IOException)
        {
            // The process has ended.
            return "";
        }
    }

    private static long Resident(int pid) => Number($"/proc/{pid}/status", "VmRSS:");

    private static long Number(string file, string name) => 1024 * long.Parse(
        File.ReadLines(file).First(l => l.StartsWith(name, StringComparison.Ordinal))[name.Length..].Replace("kB", "", StringComparison.Ordinal).Trim(),
        CultureInfo.InvariantCulture);
}
