using System.Buffers;
using Fabric.Datapath.Drivers;
using Fabric.Diagnosis;
using Fabric.Linux;
using Fabric.Linux.Netlink;
using Fabric.Linux.Route;
using Fabric.Linux.Sockets;

namespace Fabric.Capture.Agent;

/// <summary>The open interfaces of one capture, and what they have for the command. Not thread-safe.</summary>
internal sealed class TapSet(bool hasPayload) : IDisposable
{
    /// <summary>A batch of this size is sent at once.</summary>
    private const int BatchBytes = 256 << 10;

    /// <summary>After this many frames, the next interface has its turn.</summary>
    private const int FramesPerTurn = 256;

    private readonly Dictionary<TapKey, Tap> _open = [];
    private readonly Queue<Tap> _stopped = [];
    private readonly HashSet<TapKey> _refused = [];
    private readonly Dictionary<int, long> _dropped = [];
    private readonly byte[] _frame = new byte[Tap.BufferBytes];
    private readonly ArrayBufferWriter<byte> _batch = new();
    private int _nextNumber, _turn;

    /// <summary>Messages and batches of packets, in the order in which they must be sent.</summary>
    public Queue<(AgentMessage? Message, byte[]? Packets)> Outbox { get; } = [];

    /// <summary>The pods that have been captured.</summary>
    public SortedSet<string> Pods { get; } = new(StringComparer.Ordinal);

    public long Packets { get; private set; }

    public long Dropped => _dropped.Values.Sum();

    /// <summary>Opens and closes interfaces, so that exactly these are captured.</summary>
    /// <param name="filtersChanged">Whether interfaces that stay open need their new filter.</param>
    public void Update(IEnumerable<WantedTap> selected, bool filtersChanged)
    {
        var wanted = selected.DistinctBy(tap => tap.Key).ToDictionary(tap => tap.Key);
        _refused.IntersectWith(wanted.Keys);
        foreach (var key in _open.Keys.Except(wanted.Keys).ToList())
            Stop(key);
        foreach (var (key, tap) in wanted)
        {
            if (_open.TryGetValue(key, out var open))
            {
                if (filtersChanged)
                    open.SetFilter(tap.Filter);
            }
            else if (!_refused.Contains(key) && Open(tap) is { } problem)
            {
                _refused.Add(key);
                Outbox.Enqueue((new AgentMessage(Warning: $"{key.Device} of {tap.Pod ?? "the node"} is not captured: {problem}"), null));
            }
        }
    }

    /// <summary>Waits for packets, and reads some of each interface that has any. It blocks the thread.</summary>
    public void Read(TimeSpan timeout)
    {
        if (ReadStopped())
            return;
        Tap[] taps = [.. _open.Values];
        var ready = PacketSocket.Wait([.. taps.Select(tap => tap.Socket)], timeout);
        // The first interface changes, because reading pauses once a batch is full.
        _turn = ready.Count == 0 ? 0 : (_turn + 1) % ready.Count;
        foreach (var position in ready[_turn..].Concat(ready[.._turn]))
        {
            for (var frames = 0; frames < FramesPerTurn && Outbox.Count == 0 && ReadFrame(taps[position]); frames++)
            {
            }
        }
    }

    /// <summary>Moves the packets that have been read, and the changed counts of drops, to <see cref="Outbox"/>.</summary>
    public void Flush()
    {
        FlushBatch();
        ReportDrops(_open.Values);
    }

    /// <summary>Reads at most one batch of what the kernel had queued for an interface that is no longer wanted, and closes it after the last frame.</summary>
    /// <returns>False if all such interfaces were closed already.</returns>
    public bool ReadStopped()
    {
        if (!_stopped.TryPeek(out var tap))
            return false;
        while (Outbox.Count == 0)
        {
            if (ReadFrame(tap))
                continue;
            FlushBatch();
            ReportDrops([tap]);
            _stopped.Dequeue().Dispose();
            break;
        }
        return true;
    }

    public void Dispose()
    {
        foreach (var tap in _open.Values.Concat(_stopped))
            tap.Dispose();
        _open.Clear();
        _stopped.Clear();
    }

    /// <returns>Null on success; otherwise the reason.</returns>
    private string? Open(WantedTap wanted)
    {
        if (_open.Count >= CaptureLimits.MaxInterfacesPerNode)
            return $"a capture has at most {CaptureLimits.MaxInterfacesPerNode} interfaces on a node. Name fewer pods";
        try
        {
            using var ns = wanted.Key.Sandbox is { } sandbox ? LinuxSandbox.Find(sandbox) : NetworkNamespace.Own;
            if (ns is null)
                return $"the agent can't open its network namespace {wanted.Key.Sandbox!.Path}";
            using var netlink = RouteNetlink.OpenIn(ns);
            if (netlink.FindLink(wanted.Key.Device) is not { } link)
                return $"there is no such interface, only {DiagnosisText.List(netlink.ListLinks().Select(other => other.Name))}";
            if (!Tap.Supports(link))
                return "it carries neither Ethernet nor plain IP";
            var tap = _open[wanted.Key] = new Tap(_nextNumber++, ns, link, wanted.Filter, hasPayload);
            if (wanted.Pod is { } pod)
                Pods.Add(pod);
            var opened = new CapturedInterface(tap.Number, wanted.Pod, link.Name, wanted.Addresses, wanted.IsSource, wanted.IsTarget);
            Outbox.Enqueue((new AgentMessage(opened), null));
            return null;
        }
        catch (Exception e) when (e is SystemCallException or NetlinkException)
        {
            return e.Message;
        }
    }

    private void Stop(TapKey key)
    {
        var tap = _open[key];
        tap.Stop();
        _open.Remove(key);
        _stopped.Enqueue(tap);
    }

    /// <returns>False if the interface has no frame.</returns>
    private bool ReadFrame(Tap tap)
    {
        if (tap.Read(_frame, _batch) is not { } isSelected)
            return false;
        Packets += isSelected ? 1 : 0;
        if (_batch.WrittenCount >= BatchBytes)
            FlushBatch();
        return true;
    }

    private void FlushBatch()
    {
        if (_batch.WrittenCount > 0)
            Outbox.Enqueue((null, _batch.WrittenSpan.ToArray()));
        _batch.ResetWrittenCount();
    }

    private void ReportDrops(IEnumerable<Tap> taps)
    {
        InterfaceDrops[] changed =
        [
            .. taps.Select(tap => new InterfaceDrops(tap.Number, tap.Socket.ReadDropped()))
                .Where(drops => drops.Dropped != _dropped.GetValueOrDefault(drops.Number)),
        ];
        foreach (var drops in changed)
            _dropped[drops.Number] = drops.Dropped;
        if (changed.Length > 0)
            Outbox.Enqueue((new AgentMessage(Drops: [.. changed]), null));
    }
}
