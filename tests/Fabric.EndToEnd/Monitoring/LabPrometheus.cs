using System.Text.Json.Nodes;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>Debian's Prometheus with the chart's alerts. It scrapes every second, and its alerts fire without their delay.</summary>
/// <remarks>It has its own link to each node, because a node with the userspace datapath loses its underlay with Open vSwitch.</remarks>
internal sealed class LabPrometheus : IDisposable
{
    public const int MetricsPort = 9441;

    private const string Address = "127.0.0.1:9090";

    private readonly string _folder = Directory.CreateTempSubdirectory("fab-t-prometheus").FullName;
    private readonly LabNamespace _namespace = LabNamespace.Create("prom");
    private readonly AgentProcess _process;

    public LabPrometheus(IEnumerable<EndToEndNode> nodes)
        : this(nodes.Select(node => (node.Namespace, node.Lab.Index, MetricsPort)))
    {
    }

    /// <param name="targets">Each with a different index.</param>
    public LabPrometheus(IEnumerable<(LabNamespace Namespace, int Index, int Port)> targets)
    {
        var programs = LabCommand.Run(Path.Combine(LabCheckout.Root, "scripts", "install-prometheus.sh")).Trim();
        LabCommand.Run(Path.Combine(programs, "promtool"), "check", "rules", "--lint-fatal", Alerts);
        File.WriteAllLines(Path.Combine(_folder, "alerts.yaml"), File.ReadLines(Alerts).Where(line => !line.TrimStart().StartsWith("for: ", StringComparison.Ordinal)));
        File.WriteAllText(Path.Combine(_folder, "prometheus.yaml"), $$"""
            global: {scrape_interval: 1s, scrape_timeout: 1s, evaluation_interval: 1s}
            rule_files: [alerts.yaml]
            scrape_configs:
              - job_name: fabric-node
                static_configs: [{targets: [{{string.Join(", ", targets.Select(target => $"'{Connect(target.Namespace, target.Index)}:{target.Port}'"))}}]}]
            """);
        _process = AgentProcess.Start(_namespace, Path.Combine(_folder, "prometheus.log"), new Dictionary<string, string>
        {
            ["config.file"] = Path.Combine(_folder, "prometheus.yaml"),
            ["storage.tsdb.path"] = Path.Combine(_folder, "data"),
            ["web.listen-address"] = Address,
        }, Path.Combine(programs, "prometheus"));
    }

    public static string Alerts { get; } = Path.Combine(HelmTool.Chart, "monitoring", "alerts.yaml");

    /// <summary>The names of a group's alerts, in order.</summary>
    public static IEnumerable<string> AlertsOf(string group) => KubernetesApi.Manifest.Read(File.ReadAllText(Alerts)).Single()["groups"]!.AsArray()
        .Single(g => $"{g!["name"]}" == group)!["rules"]!.AsArray().Select(rule => $"{rule!["alert"]}").Order(StringComparer.Ordinal);

    /// <summary>The names of the alerts that fire.</summary>
    public IReadOnlyList<string> Firing() => [.. Query("ALERTS").Select(series => $"{series!["metric"]!["alertname"]}")];

    /// <summary>The series of an instant query. It waits for a Prometheus that is starting.</summary>
    public JsonArray Query(string expression) => JsonNode.Parse(_namespace.Run(
        "curl", "--silent", "--fail", "--noproxy", "*", "--retry", "25", "--retry-delay", "1", "--retry-connrefused",
        "--data-urlencode", $"query={expression}", $"http://{Address}/api/v1/query"))!["data"]!["result"]!.AsArray();

    public void Dispose()
    {
        _process.Dispose();
        _namespace.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    /// <returns>The target's address on the new link. Every other target is scraped over IPv6.</returns>
    private string Connect(LabNamespace target, int index)
    {
        var link = $"fabt-prom{index}";
        _namespace.Ip("link", "add", link, "type", "veth", "peer", "name", link, "netns", target.Name);
        foreach (var (end, host) in new[] { (_namespace, 1), (target, 2) })
        {
            end.Run("sysctl", "-qw", $"net.ipv6.conf.{link}.disable_ipv6=0");
            end.Ip("address", "add", $"10.91.{index}.{host}/30", "dev", link);
            end.Ip("address", "add", $"fd00:91:{index}::{host}/64", "dev", link, "nodad");
            end.Ip("link", "set", link, "up");
        }
        return index % 2 == 0 ? $"[fd00:91:{index}::2]" : $"10.91.{index}.2";
    }
}
