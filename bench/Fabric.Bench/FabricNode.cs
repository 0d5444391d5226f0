using System.Diagnostics;
using Fabric.Lab;

namespace Fabric.Bench;

/// <summary>One node with its own Open vSwitch, the agent on it, and the CNI binary that speaks to that agent.</summary>
internal sealed class FabricNode : IDisposable
{
    /// <summary>198.18.0.0/15 is for benchmarks (RFC 2544), so no network of this machine has it.</summary>
    private const string UnderlayNetwork = "198.19.255.0";

    private readonly LabUnderlay _underlay;
    private readonly LabNode _node;
    private readonly string _folder;
    private AgentProcess? _agent;

    /// <summary>The first node of its cluster, which has the wire and the store.</summary>
    private readonly FabricNode _first;

    /// <param name="build">The folder of another build's programs, to compare with.</param>
    /// <param name="options">Further options of the agent.</param>
    public FabricNode(string? build = null, params string[] options)
        : this(LabDatapath.Userspace, build, options)
    {
    }

    public FabricNode(LabDatapath datapath, string? build, params string[] options)
        : this(null, datapath, build, options)
    {
    }

    private FabricNode(FabricNode? first, LabDatapath datapath, string? build, IEnumerable<string> options)
    {
        (_first, Options) = (first ?? this, [.. options]);
        Program = build is null ? Binaries.Node : Binaries.In(build, "fabric-node");
        _folder = Directory.CreateTempSubdirectory("fab-t-bench-").FullName;
        _underlay = first?._underlay ?? LabUnderlay.Create(UnderlayNetwork, datapath: datapath);
        _node = LabNode.Create(_underlay);
        CniSocket = Path.Combine(_folder, "cni.sock");
        Cni = new CniPlugin(build is null ? Binaries.Cni : Binaries.In(build, "fabric-cni"),
            $$"""{"cniVersion":"1.1.0","name":"pods","type":"fabric","agentSocket":"{{CniSocket}}" """.TrimEnd(), Calls("fabric"), null);
    }

    /// <summary>Pairs of a flag and its value for the agent. They replace those that each benchmark has.</summary>
    public List<string> Options { get; }

    /// <summary>The node's name, unless <see cref="Options"/> has another.</summary>
    public string Name => _first == this ? "bench" : _node.Name;

    public string Program { get; set; }

    /// <summary>A command that is put before the agent's, and replaces itself with it.</summary>
    public IReadOnlyList<string> Launcher { get; set; } = [];

    public LabUnderlay Underlay => _underlay;

    public CniPlugin Cni { get; }

    public string CniSocket { get; }

    public string StateFolder => Path.Combine(_folder, "state");

    public string AdminSocket => Path.Combine(_folder, "admin.sock");

    public string ClusterFile => Path.Combine(_first._folder, "cluster.db");

    public LabNode Node => _node;

    public AgentProcess Agent => _agent ?? throw new InvalidOperationException("the agent does not run");

    /// <summary>Whether an ADD would be served.</summary>
    public bool IsReady
    {
        get
        {
            ThrowIfAgentEnded();
            return File.Exists(CniSocket) && Cni.Call("STATUS", "status", null, "").ExitCode == 0;
        }
    }

    /// <summary>Another node of the same cluster. Dispose it before this one.</summary>
    public FabricNode AddPeer() => new(this, _underlay.Datapath, null, Options);

    /// <summary>A folder for the files of some plugin's calls.</summary>
    public string Calls(string plugin) => NewFolder("calls-" + plugin);

    /// <summary>A folder that is deleted with the node.</summary>
    public string NewFolder(string name) => Directory.CreateDirectory(Path.Combine(_folder, name)).FullName;

    /// <summary>Starts the agent and returns once an ADD would be served.</summary>
    /// <returns>The time from starting the process until then.</returns>
    public TimeSpan StartAgent()
    {
        LaunchAgent();
        while (true)
        {
            if (IsReady)
                return Stopwatch.GetElapsedTime(Agent.StartedAt);
            if (Stopwatch.GetElapsedTime(Agent.StartedAt) > TimeSpan.FromSeconds(60))
                throw new InvalidOperationException($"the agent is not ready after a minute: {File.ReadAllText(LogPath)}");
            Thread.Sleep(1);
        }
    }

    /// <summary>Starts the agent and does not wait for it.</summary>
    public void LaunchAgent()
    {
        _agent?.Dispose();
        string[] arguments =
        [
            "--node-name", Name, "--state-dir", StateFolder, "--cluster-store", "sqlite:" + ClusterFile,
            "--cluster-cidr", "10.128.0.0/9", "--node-prefix-length", "22", "--underlay-address", $"{_node.Address}",
            "--datapath-type", _node.Ovs.Datapath.Type, "--ovs-db", _node.Ovs.Endpoint, "--ovs-run-dir", _node.Ovs.RunFolder,
            "--cni-socket", CniSocket, "--admin-socket", AdminSocket, "--health-address", "off", "--log-level", "warning", .. Options,
        ];
        var last = arguments.Chunk(2).Reverse().DistinctBy(option => option[0]);
        // ip(8) mounts a new /sys, in which the agent looks up the underlay's MTU, and becomes the agent by exec.
        _agent = new AgentProcess([.. Launcher, "ip", "netns", "exec", _node.Namespace.Name, Program, .. last.SelectMany(option => option)], LogPath);
    }

    public void ThrowIfAgentEnded()
    {
        if (Agent.HasExited)
            throw new InvalidOperationException($"the agent ended: {File.ReadAllText(LogPath)}");
    }

    /// <summary>SIGKILLs the agent; ports and flows stay. The socket is deleted, so that the next start is seen by it.</summary>
    public void KillAgent()
    {
        _agent?.Dispose();
        _agent = null;
        File.Delete(CniSocket);
    }

    public void Dispose()
    {
        _agent?.Dispose();
        _node.Dispose();
        if (_first == this)
            _underlay.Dispose();
        if (Environment.GetEnvironmentVariable("BENCH_KEEP") is null)
            Directory.Delete(_folder, recursive: true);
        else
            Results.Progress($"kept {_folder}");
    }

    private string LogPath => Path.Combine(_folder, "agent.log");
}
