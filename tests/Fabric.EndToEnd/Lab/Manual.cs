using System.Globalization;
using System.Text.RegularExpressions;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>Runs the commands of docs/install.md on a cluster, in a folder with the manifests.</summary>
public sealed partial class InstallGuide
{
    private static readonly TimeSpan CommandTimeout = TimeSpan.FromMinutes(6);

    private readonly string _folder;
    private readonly Dictionary<string, string> _environment;

    public InstallGuide(LabKubernetes cluster)
    {
        _folder = Path.Combine(cluster.Folder, "checkout");
        var manifests = Directory.CreateDirectory(Path.Combine(_folder, "k8s")).FullName;
        // The one option that a user would set for these nodes.
        foreach (var file in Directory.GetFiles(Path.Combine(AppContext.BaseDirectory, "manifests")))
        {
            File.WriteAllText(Path.Combine(manifests, Path.GetFileName(file)), File.ReadAllText(file)
                .Replace("    pod-cidr-source:", $"    datapath-type: {LabDatapath.Default.Type}\n    pod-cidr-source:", StringComparison.Ordinal));
        }
        _environment = new Dictionary<string, string>
        {
            ["KUBECONFIG"] = cluster.AdminKubeconfig,
            ["KUBECACHEDIR"] = Path.Combine(_folder, "cache"),
            ["PATH"] = $"{LabKubernetes.Assets}:{Environment.GetEnvironmentVariable("PATH")}",
            ["API_HOST"] = new Uri(cluster.Url).Host,
            ["API_PORT"] = cluster.Port.ToString(CultureInfo.InvariantCulture),
        };
    }

    /// <summary>Runs each command with the prompt <c>$</c> between a heading and the next one. All must succeed.</summary>
    /// <returns>What they printed.</returns>
    public string Run(string heading)
    {
        var guide = File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "docs", "install.md"));
        var section = Assert.Single(Heading().Split(guide), s => s.StartsWith($"{heading}\n", StringComparison.Ordinal));
        var commands = Command().Matches(section);
        Assert.NotEmpty(commands);
        return string.Concat(commands.Select(c => Shell(c.Groups[1].Value)));
    }

    public string Shell(string command) =>
        LabCommand.Run("bash", ["-ec", $"cd \"$0\"; {command}", _folder], _environment, deadline: CommandTimeout);

    [GeneratedRegex("^#{2,} ", RegexOptions.Multiline)]
    private static partial Regex Heading();

    /// <summary>Indented lines continue a command.</summary>
    [GeneratedRegex(@"^\$ (.*(?:\n +.*)*)", RegexOptions.Multiline)]
    private static partial Regex Command();
}
