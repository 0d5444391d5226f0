using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>Runs the manual's examples on a cluster, in a folder with the manifests and the chart. See docs/development/conventions.md.</summary>
public sealed partial class Manual
{
    private static readonly TimeSpan CommandTimeout = TimeSpan.FromMinutes(6);

    private static readonly TimeSpan OutputTimeout = TimeSpan.FromSeconds(90);

    private readonly string _folder;
    private readonly Dictionary<string, string> _environment;

    /// <param name="helm">The folder of another Helm than the usual one.</param>
    public Manual(LabKubernetes cluster, string? helm = null)
    {
        _folder = Path.Combine(cluster.Folder, "checkout");
        Directory.CreateDirectory(_folder);
        LabCommand.Run("cp", "-r", Path.Combine(LabCheckout.Root, "k8s"), Path.Combine(LabCheckout.Root, "charts"), _folder);
        // The one option that a user would set for nodes without the kernel datapath.
        string[] defaults = [.. Directory.GetFiles(Path.Combine(_folder, "k8s")), Path.Combine(_folder, "charts", "fabric", "values.yaml")];
        foreach (var file in LabDatapath.Default.IsKernel ? [] : defaults)
            File.WriteAllText(file, PodCidrSource().Replace(File.ReadAllText(file), $"${{indent}}datapath-type: {LabDatapath.Default.Type}\n$0"));
        _environment = new Dictionary<string, string>
        {
            ["KUBECONFIG"] = cluster.AdminKubeconfig,
            ["KUBECACHEDIR"] = Path.Combine(_folder, "cache"),
            ["PATH"] = $"{LabCheckout.Out}:{LabKubernetes.Assets}:{helm ?? HelmTool.Folder}:{Environment.GetEnvironmentVariable("PATH")}",
            ["XDG_CACHE_HOME"] = Path.Combine(_folder, "cache"),
            ["API_HOST"] = new Uri(cluster.Url).Host,
            ["API_PORT"] = cluster.Port.ToString(CultureInfo.InvariantCulture),
        };
    }

    /// <summary>For a cluster that has Fabric already.</summary>
    /// <param name="folder">Where the commands run, and the files are saved.</param>
    /// <param name="environment">The variables that lead to the cluster and its commands.</param>
    public Manual(string folder, IReadOnlyDictionary<string, string> environment) => (_folder, _environment) = (folder, environment.ToDictionary());

    /// <summary>The text between a heading of a page and the next one.</summary>
    /// <param name="page">The path below docs/.</param>
    public static string Section(string page, string heading) => Assert.Single(SectionsOf(page), s => s.StartsWith($"{heading}\n", StringComparison.Ordinal));

    /// <summary>A page's headings below its title, in their order.</summary>
    public static IEnumerable<string> HeadingsOf(string page) => SectionsOf(page).Skip(1).Select(section => section.Split('\n')[0]);

    /// <summary>Saves a section's files and runs its commands. A command must succeed, or else come to print the output that the page shows.</summary>
    /// <param name="node">The node that the page calls node-a. Commands with the prompt <c>#</c> run on it.</param>
    /// <param name="afterCommand">Lets a test do what a missing part of the cluster would.</param>
    /// <param name="edit">Changes each command as the page's text tells some readers to.</param>
    /// <returns>What they printed.</returns>
    /// <remarks>The lab has no registry, and its nodes have the images already, so skopeo is not run.</remarks>
    public string Run(
        string page, string heading, (string Name, LabKubelet Kubelet)? node = null, Action<string>? afterCommand = null, Func<string, string>? edit = null)
    {
        var section = Section(page, heading);
        foreach (var (file, content) in FilesOf(section))
            File.WriteAllText(Path.Combine(_folder, file), content);
        if (node is var (name, kubelet))
        {
            section = NodeCommand().Replace(
                section.Replace("node-a", name, StringComparison.Ordinal), $"$$ {string.Join(' ', kubelet.Runtime.Enter)} sh -ec '${{command}}'");
        }
        var commands = Command().Matches(section.Replace("--node node-a", "--node node1", StringComparison.Ordinal));
        Assert.NotEmpty(commands);
        var printed = new StringBuilder();
        foreach (var (command, output) in commands.Select(c => ((edit ?? (same => same))(c.Groups["command"].Value), c.Groups["output"].Value)))
        {
            if (command.StartsWith("skopeo ", StringComparison.Ordinal))
                continue;
            printed.Append(output.Length == 0 ? Shell(command) : AwaitOutput(command, output));
            afterCommand?.Invoke(command);
        }
        return printed.ToString();
    }

    /// <summary>The files that a page has its reader save, by name.</summary>
    public static Dictionary<string, string> FilesOf(string text) =>
        NamedFile().Matches(text).ToDictionary(file => file.Groups["name"].Value, file => file.Groups["content"].Value);

    public static IEnumerable<string> CommandsOf(string text) => Command().Matches(text).Select(command => command.Groups["command"].Value);

    public string Shell(string command) =>
        LabCommand.Run("bash", ["-ec", $"cd \"$0\"; {command}", _folder], _environment, deadline: CommandTimeout);

    private static string[] SectionsOf(string page) => Heading().Split(File.ReadAllText(Path.Combine(LabCheckout.Root, "docs", page)));

    private static Regex PatternOf(string line) => new($"^{Regex.Escape(Normalize(line)).Replace("…", ".*", StringComparison.Ordinal)}$", RegexOptions.Multiline);

    private static string Normalize(string output) => string.Join('\n', output.Split('\n').Select(line => Space().Replace(Varying().Replace(line, "_"), " ").Trim()));

    /// <summary>Only queries have their output in the manual, so they can be repeated. A negative answer has an exit code.</summary>
    private string AwaitOutput(string command, string documented)
    {
        var (output, patterns) = ("", documented.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(PatternOf).ToList());
        try
        {
            LabWait.Until(() => Normalize(output = Shell($"{command} 2>&1 || true")) is var seen && patterns.TrueForAll(line => line.IsMatch(seen)),
                $"{command} prints what the manual shows", OutputTimeout);
        }
        catch (LabException e)
        {
            throw new EndToEndException($"{command} printed\n{output}instead of\n{documented}", e);
        }
        return output;
    }

    [GeneratedRegex("^(?<indent> +)pod-cidr-source:", RegexOptions.Multiline)]
    private static partial Regex PodCidrSource();

    [GeneratedRegex("^#{2,} ", RegexOptions.Multiline)]
    private static partial Regex Heading();

    [GeneratedRegex(@"^```yaml\n# (?<name>[\w-]+\.yaml)\n(?<content>.*?)^```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex NamedFile();

    /// <summary>Indented lines continue a command.</summary>
    [GeneratedRegex(@"^\$ (?<command>.*(?:\n +.*)*)\n(?<output>(?:(?!\$ |```).*\n)*)", RegexOptions.Multiline)]
    private static partial Regex Command();

    [GeneratedRegex("^# (?<command>.*)$", RegexOptions.Multiline)]
    private static partial Regex NodeCommand();

    /// <summary>Times, ages, node names, ClusterIPs and node ports.</summary>
    [GeneratedRegex(@"\d\d:\d\d:\d\d(\.\d+)?|\b(\d+[ms])+$|\bnode(-[a-z]|\d+)\b|\b10\.(9[6-9]|1[01]\d)\.\d+\.\d+|(?<=:)3\d{4}(?=/)")]
    private static partial Regex Varying();

    [GeneratedRegex(@"[ \t]+")]
    private static partial Regex Space();
}
