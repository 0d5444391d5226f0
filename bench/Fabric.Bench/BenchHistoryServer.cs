using System.Globalization;
using Fabric.Archive;
using Fabric.Lab;

namespace Fabric.Bench;

/// <summary>A history server with a volume, behind a cluster's API server, and a user with rights in the benchmark's namespace.</summary>
internal sealed class BenchHistoryServer : IDisposable
{
    private const string Address = "198.19.255.200";

    private readonly string _user;

    public BenchHistoryServer(FabricNode home, LabKubernetes api)
    {
        (Storage, Tls) = (home.NewFolder("archive"), LabHistoryCertificates.Create(home.NewFolder("tls")));
        home.Underlay.ConnectOutside(Address);
        var kubeconfig = LabHistoryAccess.Install(api, Address, isLocal: true);
        api.Kubectl("create", "clusterrolebinding", "history", "--clusterrole=fabric-node-history", $"--group={AuditLog.Group}");
        _user = LabHistoryAccess.AddUser(api, "alice", KubernetesCluster.Namespace);
        Process = new AgentProcess(
        [
            Binaries.HistoryServer, "--storage", Storage, "--tls-dir", Tls.Server, "--retention", "100d", "--kubernetes", kubeconfig,
            "--address", $"{Address}:9445", "--metrics-address", $"{Address}:9446", "--api-address", $"{Address}:{HistoryApi.Port}",
            "--agent", $"{home.Node.Address}",
        ], Path.Combine(home.NewFolder("server"), "log"));
    }

    public static Uri Url { get; } = new($"https://{Address}:{ArchiveRoutes.DefaultPort}");

    public string Storage { get; }

    public LabHistoryCertificates Tls { get; }

    public AgentProcess Process { get; }

    public string[] AgentOptions => ["--history-server", $"{Url}", "--history-tls-dir", Tls.Agent, "--history-query-address", $":{HistoryApi.AgentPort}"];

    /// <summary>The resident set of the commands that it is running.</summary>
    public long QuestionBytes => LabCommand.Run("sh", "-c", $"ps -o rss= --ppid {Process.Id} || true")
        .Split('\n', StringSplitOptions.RemoveEmptyEntries).Sum(kibibytes => 1024 * long.Parse(kibibytes, CultureInfo.InvariantCulture));

    /// <summary>The start of a command line that runs <c>kubectl fabric</c> as the user.</summary>
    public string[] AsTeam =>
    [
        "env", $"KUBECONFIG={_user}", $"KUBECACHEDIR={Path.GetDirectoryName(_user)}", $"PATH={LabKubernetes.Assets}",
        Path.Combine(Path.GetDirectoryName(Binaries.Cli)!, "kubectl-fabric"),
    ];

    public void Dispose() => Process.Dispose();
}
