using System.Diagnostics;
using System.Text.RegularExpressions;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>The playground, started and removed by the program behind make demo and make down, and the tutorial on it.</summary>
[Collection(KubeletLab.Users)]
[Trait("Tier", "all")]
public sealed partial class TutorialTests : IDisposable
{
    private const string Page = "tutorial.md";

    private static readonly string[] s_start = ["--kubernetes", "--keep"];

    /// <summary>It is built into the same folder of its project as this assembly.</summary>
    private static readonly string s_demo = typeof(TutorialTests).Assembly.Location.Replace("Fabric.EndToEnd", "Fabric.Demo", StringComparison.Ordinal);

    /// <summary>The playground's temporary folder, so that one of the machine's user is not touched.</summary>
    private readonly string _temporary = Directory.CreateTempSubdirectory("fab-t").FullName;

    private static string? Missing =>
        LabRequirements.Missing ?? LabKubernetes.MissingForNodes ?? LabContainerd.Missing ?? ImageLab.MissingImage ?? HelmTool.Missing;

    private string PlaygroundFolder => Path.Combine(_temporary, "fab-playground");

    [SkippableFact]
    public async Task A_reader_follows_the_tutorial_and_removes_the_playground()
    {
        Skip.If(Missing is not null, Missing);
        var network = DescribeNetwork();
        var welcome = Demo(s_start);
        Assert.Equal(network, DescribeNetwork());
        Assert.Contains("already running", Demo(s_start), StringComparison.Ordinal);
        await MustOpenAsync(new Uri(Link().Match(welcome).Value));

        var manual = PasteIntoShell(ExportLine().Match(welcome).Value);
        PlaygroundCaptures.Try(manual);
        // The first section starts the playground, and the last one removes it.
        foreach (var heading in Manual.HeadingsOf(Page).ToArray()[1..^1])
            manual.Run(Page, heading);
        Assert.Contains("can't be killed", Assert.Throws<LabException>(() => manual.Shell("playground kill node1")).Message, StringComparison.Ordinal);
        Assert.Contains("No node 'node3'", Assert.Throws<LabException>(() => manual.Shell("playground kill node3")).Message, StringComparison.Ordinal);
        manual.Shell("playground add; kubectl get node node4");

        MustRemoveEverything();
    }

    [SkippableFact]
    public async Task A_playground_whose_start_was_killed_is_reported_and_removed()
    {
        Skip.If(Missing is not null, Missing);
        using var start = Process.Start("env", [.. Variables().Select(pair => $"{pair.Key}={pair.Value}"), "dotnet", s_demo, .. s_start]);
        await LabWait.UntilAsync(() => Task.FromResult(Cgroups().Count > 0), "a node has started", TimeSpan.FromMinutes(5));
        start.Kill();
        await start.WaitForExitAsync();

        Assert.Contains("Remove it first: make down", Assert.Throws<LabException>(() => Demo(s_start)).Message, StringComparison.Ordinal);
        MustRemoveEverything();
    }

    public void Dispose()
    {
        if (Directory.Exists(PlaygroundFolder))
            Demo("--down");
        Directory.Delete(_temporary, recursive: true);
    }

    private static string DescribeNetwork() => LabCommand.Run("sh", "-ec", "ip -brief address; ip route; nft list tables; ip netns");

    /// <summary>Exchanges the link's token for a session, as the browser does.</summary>
    private static async Task MustOpenAsync(Uri link)
    {
        using var browser = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        using var session = await browser.PostAsync(new Uri(link, $"/session{link.Query}"), null);
        session.EnsureSuccessStatusCode();
    }

    [GeneratedRegex(@"http://127\.0\.0\.1:\d+/\S+")]
    private static partial Regex Link();

    [GeneratedRegex("export .*")]
    private static partial Regex ExportLine();

    private Dictionary<string, string> Variables() => new() { ["TMPDIR"] = _temporary, ["LAB_IMAGE"] = Shipped.AgentImage };

    private string Demo(params string[] arguments) => LabCommand.Run("dotnet", [s_demo, .. arguments], Variables(), deadline: TimeSpan.FromMinutes(15));

    /// <summary>The shell has no other kubectl or fabric in its PATH.</summary>
    private Manual PasteIntoShell(string exportLine)
    {
        var folder = Directory.CreateDirectory(Path.Combine(_temporary, "checkout")).FullName;
        Directory.CreateSymbolicLink(Path.Combine(folder, "samples"), Path.Combine(LabCheckout.Root, "samples"));
        var values = LabCommand.Run("bash", "-ec", $"PATH=/usr/bin:/bin; {exportLine}; printenv KUBECONFIG PATH").Split('\n');
        return new Manual(folder, new Dictionary<string, string> { ["KUBECONFIG"] = values[0], ["PATH"] = values[1], ["KUBECACHEDIR"] = folder });
    }

    /// <summary>Those of the nodes. Each has the name of its containerd's folder, in the one tree of version 2 or in each of version 1.</summary>
    private List<string> Cgroups()
    {
        const string Root = "/sys/fs/cgroup";
        var lab = Path.Combine(PlaygroundFolder, "lab");
        return
        [
            .. from runtime in Directory.Exists(lab) ? Directory.GetDirectories(lab, "*-containerd") : []
               from tree in Directory.GetDirectories(Root).Append(Root)
               let cgroup = Path.Combine(tree, Path.GetFileName(runtime))
               where Directory.Exists(cgroup)
               select cgroup,
        ];
    }

    private void MustRemoveEverything()
    {
        var cgroups = Cgroups();
        Assert.NotEmpty(cgroups);
        Assert.Contains("Everything of the demo is removed", Demo("--down"), StringComparison.Ordinal);
        Assert.DoesNotContain(cgroups, Directory.Exists);
        Assert.DoesNotContain(LabProcess.All(), pid => LabProcess.Read(pid, "cmdline")?.Contains(PlaygroundFolder, StringComparison.Ordinal) == true);
        Assert.False(Directory.Exists(PlaygroundFolder));
        Assert.Contains("There is nothing", Demo("--down"), StringComparison.Ordinal);
    }
}
