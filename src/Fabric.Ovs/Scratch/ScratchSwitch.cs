using System.Collections.Immutable;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Ovsdb;
using Fabric.Ovs.Ovsdb.OpenVSwitch;
using Fabric.Ovs.Tracing;
using Fabric.Ovs.Unixctl;

namespace Fabric.Ovs.Scratch;

/// <summary>
/// A private Open vSwitch for traces: it has real daemons, and its bridges have dummy ports. It needs no privileges and no network namespace, opens
/// no device, sends no packet, and leaves the host's own Open vSwitch alone.
/// </summary>
/// <remarks>
/// All files are in one folder, which is also OVS_RUNDIR for ovs-ofctl and ovs-appctl. Disposing, or a normal exit of the process, ends the daemons
/// and deletes the folder, unless <see cref="Keep"/> was called. Not for use by several threads at once.
/// </remarks>
public sealed class ScratchSwitch : IAsyncDisposable
{
    // sun_path (unix(7)) holds 108 bytes including the NUL. The longest path here is FOLDER/BRIDGE.mgmt, with a bridge name of 15 bytes.
    private const int MaxFolderBytes = 107 - 1 - 15 - 5;

    // A special name, so that Stop never mistakes the host's Open vSwitch for a scratch switch.
    private const string DatabaseFile = "scratch.db";

    private static readonly string[] Daemons = ["ovs-vswitchd", "ovsdb-server"];

    private readonly TimeProvider _time;
    private readonly Dictionary<string, FlowTables> _flows = [];
    private OpenVSwitchDatabase? _database;
    private bool _kept;

    private ScratchSwitch(string folder, TimeProvider time)
    {
        Folder = folder;
        _time = time;
        AppDomain.CurrentDomain.ProcessExit += OnProcessExit;
    }

    /// <summary>The folder with all of the switch's files, which is also OVS_RUNDIR.</summary>
    public string Folder { get; }

    /// <summary>Where OVSDB clients connect.</summary>
    public string DatabaseEndpoint => $"unix:{Folder}/db.sock";

    /// <summary>The pids of the running daemons.</summary>
    public ImmutableArray<int> Pids => [.. Daemons.Select(daemon => OvsProgram.PidOf(Folder, daemon)).OfType<int>()];

    /// <summary>The control socket of ovs-vswitchd.</summary>
    public UnixctlClient Vswitchd => UnixctlClient.Find(Folder);

    /// <summary>Starts the daemons.</summary>
    /// <param name="folder">A folder that does not exist or is empty.</param>
    /// <exception cref="ScratchSwitchException">Open vSwitch is not installed or does not start, or the folder is unusable.</exception>
    public static async Task<ScratchSwitch> StartAsync(string folder, TimeProvider time, CancellationToken cancellation)
    {
        folder = Path.GetFullPath(folder).TrimEnd('/');
        if (System.Text.Encoding.UTF8.GetByteCount(folder) > MaxFolderBytes)
            throw new ScratchSwitchException($"the path {folder} has more than {MaxFolderBytes} bytes, too many for the sockets in it");
        if (File.Exists(folder) || (Directory.Exists(folder) && Directory.EnumerateFileSystemEntries(folder).Any()))
            throw new ScratchSwitchException($"{folder} is not an empty folder");
        var schema = OvsProgram.Find(
            "/usr/share/openvswitch/vswitch.ovsschema", "/usr/local/share/openvswitch/vswitch.ovsschema");
        Directory.CreateDirectory(folder);
        var database = $"{folder}/{DatabaseFile}";
        var scratch = new ScratchSwitch(folder, time);
        try
        {
            await OvsProgram.RunAsync(folder, "ovsdb-tool", ["create", database, schema], cancellation).ConfigureAwait(false);
            await OvsProgram.StartDaemonAsync(
                folder, "ovsdb-server", [database, $"--remote=p{scratch.DatabaseEndpoint}"], cancellation).ConfigureAwait(false);
            scratch._database = await OpenVSwitchDatabase.ConnectAsync(scratch.DatabaseEndpoint, time, cancellation: cancellation)
                .ConfigureAwait(false);
            await scratch._database.Client.TransactAsync(
                OvsdbTransaction.Empty.Insert("Open_vSwitch", OvsdbRow.Empty, out _), cancellation).ConfigureAwait(false);
            string[] dummiesOnly = ["--enable-dummy", "--disable-system", "--disable-system-route"];
            await OvsProgram.StartDaemonAsync(folder, "ovs-vswitchd", [scratch.DatabaseEndpoint, .. dummiesOnly], cancellation)
                .ConfigureAwait(false);
            return scratch;
        }
        catch (Exception)
        {
            await scratch.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>
    /// Creates a bridge with ports and flows. Only a port's name and requested number are used, because all ports are dummies. To trace a packet
    /// from a tunnel, set its tun_src and similar fields.
    /// </summary>
    /// <exception cref="ScratchSwitchException">A port's requested number is taken.</exception>
    /// <exception cref="OpenFlowException">The switch refuses a flow; then none is installed.</exception>
    public Task AddBridgeAsync(string name, IEnumerable<PortSpec> ports, IEnumerable<Flow> flows, CancellationToken cancellation) =>
        AddBridgeAsync(name, ports, [], flows, cancellation);

    /// <inheritdoc cref="AddBridgeAsync(string, IEnumerable{PortSpec}, IEnumerable{Flow}, CancellationToken)"/>
    /// <param name="groups">Each group must precede the groups that refer to it. A group that a flow uses but that is not listed drops its packets.</param>
    public async Task AddBridgeAsync(
        string name, IEnumerable<PortSpec> ports, IEnumerable<GroupDescription> groups, IEnumerable<Flow> flows, CancellationToken cancellation)
    {
        var database = _database!;
        await database.EnsureBridgeAsync(new BridgeSpec(name, "dummy"), cancellation).ConfigureAwait(false);
        ImmutableArray<PortSpec> dummies =
            [.. ports.Select(port => new PortSpec(port.Name) { Type = "dummy", OfPortRequest = port.OfPortRequest })];
        if (!dummies.IsEmpty)
        {
            await database.WaitAppliedAsync(await database.AddPortsAsync(name, dummies, cancellation).ConfigureAwait(false), cancellation)
                .ConfigureAwait(false);
        }

        foreach (var port in dummies)
        {
            var number = await database.WaitForOfportAsync(port.Name, cancellation).ConfigureAwait(false);
            if (port.OfPortRequest is { } requested && requested != number)
                throw new ScratchSwitchException($"port {port.Name} of {name} got number {number}, because {requested} is taken");
        }

        var connection = await OpenFlowConnection.ConnectAsync($"unix:{Folder}/{name}.mgmt", _time, cancellationToken: cancellation)
            .ConfigureAwait(false);
        Flow[] allFlows = [.. flows];
        GroupDescription[] defined = [.. groups];
        var missing = allFlows.SelectMany(flow => flow.Actions).OfType<GroupAction>().Select(action => action.Id).Distinct()
            .Except(defined.Select(group => group.Id));
        BridgeChange[] changes =
        [
            .. missing.Select(id => GroupMod.Set(new GroupDescription(id, GroupType.Select, []))),
            .. defined.Select(GroupMod.Set), .. allFlows.Select(FlowMod.Add),
        ];
        await using (connection.ConfigureAwait(false))
        {
            // A flow's meter must exist. A trace ignores its rate.
            foreach (var meter in allFlows.SelectMany(flow => flow.Actions).OfType<MeterAction>().Select(action => action.Id).Distinct())
                await connection.SetMeterAsync(new Meter(meter, RateKilobits: 1000, BurstKilobits: 1000), cancellation).ConfigureAwait(false);
            await connection.ApplyBundleAsync(changes, cancellation).ConfigureAwait(false);
        }
        _flows[name] = FlowTables.Of(allFlows);
    }

    /// <summary>Traces a packet through a bridge; see <see cref="OfprotoTrace.RunAsync"/>.</summary>
    public Task<PacketTrace> TraceAsync(
        string bridge, Packet packet, IReadOnlyList<ConnectionState> connections, CancellationToken cancellation) =>
        OfprotoTrace.RunAsync(Vswitchd, bridge, packet, connections, _flows.GetValueOrDefault(bridge), cancellation);

    /// <summary>Leaves the daemons running when this is disposed, until <see cref="Stop"/>.</summary>
    public void Keep() => _kept = true;

    /// <summary>Ends the daemons that run in a folder, also those that another process has kept, and deletes the folder.</summary>
    /// <exception cref="ScratchSwitchException">The folder is not that of a scratch switch.</exception>
    public static void Stop(string folder)
    {
        folder = Path.GetFullPath(folder).TrimEnd('/');
        if (!File.Exists($"{folder}/{DatabaseFile}")) throw new ScratchSwitchException($"there is no private Open vSwitch in {folder}");
        Remove(folder);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (_database is not null) await _database.DisposeAsync().ConfigureAwait(false);
        _database = null;
        RemoveUnlessKept();
        AppDomain.CurrentDomain.ProcessExit -= OnProcessExit;
    }

    // The daemons are detached, and would outlive a program that exits while a background task still uses them.
    private void OnProcessExit(object? sender, EventArgs e)
    {
        try
        {
            RemoveUnlessKept();
        }
        catch (IOException)
        {
            // A background task is disposing this, or still writing to the folder. The daemons were killed first.
        }
    }

    private void RemoveUnlessKept()
    {
        // Everything in the folder is ours, because it was empty at the start. Stop may have deleted it already.
        if (!_kept && Directory.Exists(Folder)) Remove(Folder);
    }

    private static void Remove(string folder)
    {
        foreach (var daemon in Daemons) OvsProgram.Kill(folder, daemon);
        Directory.Delete(folder, recursive: true);
    }
}

/// <summary>Thrown when a private Open vSwitch can't be started; the message says what to change.</summary>
public sealed class ScratchSwitchException : Exception
{
    internal ScratchSwitchException(string message, Exception? inner = null)
        : base(message, inner)
    {
    }

    /// <summary>Whether this host, or this container, has no Open vSwitch.</summary>
    public bool IsNotInstalled { get; internal init; }
}
