using System.Collections.Immutable;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.Linux;
using Fabric.Linux.Netlink;
using Fabric.Messages;

namespace Fabric.FlowRecords.Agent;

/// <summary>Schedules the reads of the host's and the pods' network stacks, so that their cost is bounded. One thread at a time, off the event loop.</summary>
/// <remarks>
/// Counters are cheap, and say which namespaces are worth a list of their sockets. Short connections appear only as events of closed sockets. While any
/// namespace is subscribed to those, the kernel does extra work for every connection of the machine. So a busy node subscribes only now and then, and
/// only in the namespaces whose counters show trouble.
/// </remarks>
internal sealed class SocketMonitor(SocketObservations observations, NetworkErrorLog errors, TimeProvider time) : IDisposable
{
    /// <summary>The sockets per second, at both ends of connections, above which the node is busy.</summary>
    private const int BusyRate = 500;

    /// <summary>A busy node subscribes for one in this many seconds.</summary>
    private const int SamplingPeriodSeconds = 5;

    private const int CounterReadsPerSecond = 40, OpensPerStep = 16, TrackedSockets = 32_768, OtherDescriptors = 512;

    private static readonly TimeSpan s_listInterval = TimeSpan.FromSeconds(2), s_queryListInterval = TimeSpan.FromSeconds(0.5),
        s_idleListInterval = TimeSpan.FromMinutes(10), s_troubleTime = TimeSpan.FromSeconds(30), s_retryDelay = TimeSpan.FromMinutes(1);

    /// <summary>The work of a list that runs on the namespace thread, and so is not measured.</summary>
    private static readonly TimeSpan s_enterCost = TimeSpan.FromMicroseconds(300);

    private static readonly SandboxRef s_host = new("", 0, 0);

    private readonly SocketBudget _budget = new(0.0012, TimeSpan.FromMilliseconds(100)), _queryBudget = new(0.05, TimeSpan.FromMilliseconds(200));
    private readonly Dictionary<SandboxRef, NetworkStack> _stacks = [];
    private readonly Dictionary<SandboxRef, DateTimeOffset> _failedAt = [];
    private Dictionary<SandboxRef, ImmutableArray<(IpAddress Address, ushort Zone)>> _wanted = [];
    private (object? Ports, object? Bridge) _source;
    private long? _maxStacks;
    private DateTimeOffset _steppedAt;
    private bool _isBusy;
    private string? _hostFault;

    /// <summary>If false, each query reports that the sockets were not read.</summary>
    public required bool IsOn { get; init; }

    /// <summary>Why sockets can't be read, unless that concerns only a single pod; null if they can.</summary>
    public string? Fault => _hostFault ?? (_wanted.Count > _maxStacks
        ? $"the sockets of some pods can't be read: raise the agent's limit of open files to {OtherDescriptors + NetworkStack.Descriptors * _wanted.Count}"
        : null);

    /// <param name="isQuery">Whether a query waits for the latest observations.</param>
    public void Read(NodeState state, bool isQuery)
    {
        var now = time.GetUtcNow();
        if (!IsOn)
        {
            if (isQuery)
                errors.Add(new NetworkError(NetworkErrorKind.NoSockets, null, now, now, 1));
            return;
        }
        var elapsed = Math.Clamp((now - _steppedAt).TotalSeconds, 0.2, 10);
        _steppedAt = now;
        UpdateStacks(state, now);

        var counterInterval = TimeSpan.FromSeconds(isQuery ? 0.2 : Math.Max(0.9, (double)_stacks.Count / CounterReadsPerSecond));
        var isSamplingTime = now.ToUnixTimeSeconds() % SamplingPeriodSeconds == 0;
        var (closed, rate) = (0, 0.0);
        foreach (var (sandbox, stack) in _stacks)
        {
            Try(sandbox, now, () =>
            {
                if (!((now - stack.CountedAt)?.Duration() < counterInterval))
                    stack.ReadCounters(now);
                closed += stack.ReadClosed(!_isBusy || isSamplingTime && now - stack.TroubleAt < s_troubleTime, now);
                rate += stack.ConnectionRate;
                if (stack.CountedAt == now && stack.IsDeleted)
                    Close(sandbox, now);
            });
        }
        _isBusy = Math.Max(rate, closed / elapsed) > BusyRate;
        ListDue(isQuery, now);
    }

    public void Dispose()
    {
        foreach (var stack in _stacks.Values)
            stack.Dispose();
        _stacks.Clear();
    }

    private static Dictionary<SandboxRef, ImmutableArray<(IpAddress, ushort)>> AddressesOf(NodeState state, BridgeEvent.BridgeConfigured bridge)
    {
        var pods = from port in state.Ports.Values
                   where port is { Stage: PortStage.Ready, Request.UserBridge: null }
                   let network = port.Request!.Virtual?.Network
                   let zone = network is null ? bridge.ConntrackZone : state.Networks.Values.FirstOrDefault(n => n.Network == network)?.ConntrackZone ?? 0
                   where zone > 0
                   from address in port.Addresses
                   orderby network is not null, address.Address.IsV6
                   group (address.Address, (ushort)zone) by port.Request!.Sandbox;
        var addresses = pods.ToDictionary(pod => pod.Key, pod => pod.ToImmutableArray());
        addresses[s_host] = [.. LocalNodeAddresses.Of(bridge).Select(address => (address, (ushort)0))];
        return addresses;
    }

    private void UpdateStacks(NodeState state, DateTimeOffset now)
    {
        if (state.Bridge.Configured is { } bridge && !(ReferenceEquals(state.Ports, _source.Ports) && ReferenceEquals(bridge, _source.Bridge)))
        {
            var wanted = AddressesOf(state, bridge);
            // The last connections of a pod may be the ones that explain why it ended.
            foreach (var sandbox in _stacks.Keys.Concat(_failedAt.Keys).Where(sandbox => !wanted.ContainsKey(sandbox)).ToList())
            {
                if (_stacks.GetValueOrDefault(sandbox) is { } stack)
                    Try(sandbox, now, () => stack.ReadClosed(subscribe: false, now));
                Close(sandbox, now);
                _failedAt.Remove(sandbox);
            }
            (_wanted, _source) = (wanted, (state.Ports, bridge));
        }
        if (_stacks.Count == _wanted.Count)
            return;
        _maxStacks ??= (ProcessLimits.RaiseOpenFiles() - OtherDescriptors) / NetworkStack.Descriptors;
        var missing = _wanted.Keys.Where(sandbox => !_stacks.ContainsKey(sandbox) && (now - _failedAt.GetValueOrDefault(sandbox)).Duration() > s_retryDelay);
        foreach (var sandbox in missing.Take(OpensPerStep).ToList())
            Try(sandbox, now, () => Open(sandbox));
    }

    private void Open(SandboxRef sandbox)
    {
        if (_stacks.Count >= _maxStacks)
            throw new IOException("the agent's limit of open files is too low");
        var ns = sandbox == s_host ? NetworkNamespace.Own : LinuxSandbox.Find(sandbox) ?? throw new IOException($"{sandbox.Path} can't be opened");
        var tracker = new SocketTracker(observations, address => ZoneOf(sandbox, address));
        _stacks[sandbox] = new NetworkStack(ns, OwnerOf(sandbox), tracker, errors);
        _stacks[sandbox].Open();
    }

    /// <summary>Lists the namespaces that have waited longest. Trouble counts as a longer wait, so that it comes first but starves no other.</summary>
    private void ListDue(bool isQuery, DateTimeOffset now)
    {
        var (budget, interval) = isQuery ? (_queryBudget, s_queryListInterval) : (_budget, s_listInterval);
        budget.Refill(now);
        if (!budget.IsAvailable)
            return;
        var due = from entry in _stacks
                  let waited = (now - entry.Value.ListedAt)?.Duration() ?? s_idleListInterval
                  where waited >= (entry.Value.IsActive ? interval : s_idleListInterval)
                  orderby entry.Value.HasTrouble ? waited * 8 : entry.Value.IsActive ? waited : default descending
                  select entry;
        foreach (var (sandbox, stack) in due.ToList().TakeWhile(_ => budget.IsAvailable))
        {
            var began = ProcessLimits.ThreadTime;
            stack.Tracker.Allowance = TrackedSockets / _stacks.Count;
            Try(sandbox, now, () => stack.List(now));
            budget.Spend(ProcessLimits.ThreadTime - began + s_enterCost);
            _hostFault = sandbox == s_host && _stacks.ContainsKey(sandbox) ? null : _hostFault;
        }
    }

    private void Try(SandboxRef sandbox, DateTimeOffset now, Action read)
    {
        try
        {
            read();
        }
        catch (Exception e) when (e is SystemCallException or NetlinkException or IOException or UnauthorizedAccessException)
        {
            var remedy = e is NetlinkException ? ". Load the kernel module tcp_diag, or set --flow-records-sockets off" : "";
            _hostFault = sandbox == s_host ? $"TCP sockets can't be read: {e.Message}{remedy}" : _hostFault;
            errors.Add(new NetworkError(NetworkErrorKind.NoSockets, OwnerOf(sandbox), now, now, 1));
            Close(sandbox, now);
        }
    }

    private void Close(SandboxRef sandbox, DateTimeOffset now)
    {
        _failedAt[sandbox] = now;
        if (_stacks.Remove(sandbox, out var stack))
            stack.Dispose();
    }

    private IpAddress? OwnerOf(SandboxRef sandbox) => sandbox == s_host ? null : _wanted[sandbox][0].Address;

    /// <summary>A pod may give its sockets any address, so only its own are believed.</summary>
    private ushort? ZoneOf(SandboxRef sandbox, IpAddress address)
    {
        foreach (var (own, zone) in _wanted.GetValueOrDefault(sandbox, []))
        {
            if (own == address)
                return zone;
        }
        return null;
    }
}
