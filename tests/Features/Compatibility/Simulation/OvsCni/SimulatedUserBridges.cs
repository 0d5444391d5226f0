using System.Collections.Immutable;
using Fabric.Compatibility.Agent;
using Fabric.Datapath.Drivers;
using Fabric.Messages;

namespace Fabric.Simulation;

/// <summary>Bridges that are not Fabric's, as one agent reaches them. There is one database, whatever endpoint is named.</summary>
internal sealed class SimulatedUserBridges : IUserBridges
{
    private static readonly TimeSpan LookEvery = TimeSpan.FromMilliseconds(5);

    private readonly SimulationRun _run;
    private readonly SimulatedProcess _process;
    private readonly SimulatedMachine _machine;
    private readonly UserBridgeState _state;
    private bool _isConnected;

    public SimulatedUserBridges(SimulationRun run, SimulatedProcess process, SimulatedMachine machine)
    {
        (_run, _process, _machine, _state) = (run, process, machine, machine.UserBridges);
        _state.Attend(this);
    }

    public Action? Changed { get; set; }

    public ImmutableArray<string> Databases => _isConnected ? [""] : [];

    public async Task<ImmutableSortedDictionary<string, UserBridge>> ReadAsync(string database, CancellationToken cancellationToken)
    {
        await StepAsync("read bridges", cancellationToken);
        return _state.Bridges.ToImmutableSortedDictionary(b => b, b => new UserBridge(
            b, IsUserspace: false, [.. _state.Rows.Values.Where(r => r.Made.Port.Bridge == b).Select(r => r.Made.Name.Value)])
        {
            Mirrors = [.. _state.Mirrors.Where(m => m.Bridge == b).Select(m => m.Seen)],
        }, StringComparer.Ordinal);
    }

    public async Task<ImmutableArray<UserPortRepair>> EnsurePortsAsync(
        string database, Func<ImmutableArray<DesiredUserPort>> ports, CancellationToken cancellationToken)
    {
        await StepAsync("keep ports", cancellationToken);
        var repairs = ImmutableArray.CreateBuilder<UserPortRepair>();
        foreach (var port in ports())
        {
            var there = _state.Rows.GetValueOrDefault(port.Name);
            if (!_state.Bridges.Contains(port.Port.Bridge))
            {
                repairs.Add(new UserPortRepair(port.Attachment, ["its bridge was missing"], $"there is no bridge {port.Port.Bridge}"));
            }
            else if (there is null || there.Tag != port.Port.Tag)
            {
                _state.Put(port);
                if (there is null)
                    Join(port.Port.Bridge, port.Name.Value, port.Port.Mirrors ?? []);
                repairs.Add(new UserPortRepair(
                    port.Attachment, [there is null ? "there was no port" : $"its port had tag={there.Tag}"], null, WasCreated: there is null));
            }
        }
        _state.Mirrors.RemoveAll(m => m.IsOwn && m.IsEmpty);
        return repairs.ToImmutable();
    }

    public async Task UpdateMirrorsAsync(string database, MirrorChange change, CancellationToken cancellationToken)
    {
        await StepAsync("change mirrors", cancellationToken);
        foreach (var mirror in _state.Mirrors.Where(m => m.Bridge == change.Bridge && change.RemoveFrom.Contains(m.Name)).ToArray())
            Leave(mirror, change.Port, change.IsConsumer);
        Join(change.Bridge, change.Port, change.Roles);
        var abandoned = _state.Mirrors.Where(m => m.Bridge == change.Bridge && m.IsEmpty).ToArray();
        if (abandoned.Length == 0)
            return;
        await Task.Delay(TimeSpan.FromSeconds(1), _process.Time, cancellationToken);
        _state.Mirrors.RemoveAll(m => m.IsEmpty && abandoned.Contains(m));
    }

    public async Task<ImmutableSortedSet<InterfaceName>> FindMissingDevicesAsync(ImmutableArray<InterfaceName> devices, CancellationToken cancellationToken)
    {
        await StepAsync("look for devices", cancellationToken);
        return [.. devices.Where(d => !_machine.Kernel.Links.ContainsKey(d.Value))];
    }

    public async Task<UserPort> WhenUpAsync(string database, InterfaceName name, bool needsLink, CancellationToken cancellationToken)
    {
        await StepAsync("open port", cancellationToken);
        while (!_state.Rows.ContainsKey(name))
            await Task.Delay(LookEvery, _process.Time, cancellationToken);
        return _state.IsUp(name)
            ? new UserPort(_state.Rows[name].OfPort, $"uuid-{name}")
            : throw new SwitchException($"open port {name}", "could not open network device (No such device)", isTransient: false);
    }

    public async Task PrunePortsAsync(string database, Predicate<AttachmentId> shouldKeep, CancellationToken cancellationToken)
    {
        await StepAsync("remove ports", cancellationToken);
        foreach (var name in _state.Rows.Values.Where(r => !shouldKeep(r.Made.Attachment)).Select(r => r.Made.Name).ToArray())
        {
            foreach (var mirror in _state.Mirrors.ToArray())
                Leave(mirror, name.Value, null);
            _state.Delete(name);
        }
    }

    public async Task<string?> RemoveOvsCniPortAsync(
        string database, string sandbox, InterfaceName ifName, InterfaceName? representor, CancellationToken cancellationToken)
    {
        // Nobody runs ovs-cni here.
        await StepAsync("remove a foreign port", cancellationToken);
        return null;
    }

    // Nobody runs ovs-cni here.
    public Task PruneOvsCniPortsAsync(string database, CancellationToken cancellationToken) => StepAsync("remove foreign ports", cancellationToken);

    public async Task<ImmutableArray<string>> ReadPortRecordsAsync(string database, CancellationToken cancellationToken)
    {
        await StepAsync("read port records", cancellationToken);
        return [.. _state.Rows.Values.Select(r => r.Made.Record())];
    }

    /// <summary>The database's news arrive some time later.</summary>
    public void HearLater()
    {
        if (!_process.IsAlive || !_isConnected)
            return;
        _ = _process.Run(async () =>
        {
            await Task.Delay(_run.Random.UpTo(TimeSpan.FromMilliseconds(20)), _process.Time);
            Changed?.Invoke();
        });
    }

    private void Join(string bridge, string port, ImmutableArray<PortMirrorRole> uses)
    {
        foreach (var use in uses)
        {
            var mirror = _state.Mirrors.Find(m => m.Bridge == bridge && m.Name == use.Name);
            if (mirror is null)
                _state.Mirrors.Add(mirror = new UserBridgeState.Mirror(bridge, use.Name, isOwn: true));
            mirror.Join(port, use);
        }
    }

    /// <summary>Takes a port out of a mirror, which goes with its last one.</summary>
    private void Leave(UserBridgeState.Mirror mirror, string port, bool? isConsumer)
    {
        var wasEmpty = mirror.IsEmpty;
        mirror.Leave(port, isConsumer);
        if (mirror.IsEmpty && !wasEmpty)
            _state.Mirrors.Remove(mirror);
    }

    private async Task StepAsync(string operation, CancellationToken cancellationToken)
    {
        _run.Loop.AssertOnLoop(operation);
        _machine.StepTaken($"user bridges: {operation}");
        await Task.Delay(_run.Random.UpTo(_machine.Faults.SlowestCall), _process.Time, cancellationToken);
        if (_run.Random.Chance(_machine.Faults.SwitchFails))
            throw new SwitchException(operation, "simulated failure", isTransient: true);
        _isConnected = true;
    }
}
