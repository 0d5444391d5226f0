namespace Fabric.Ovs.OpenFlow;

/// <summary>Flow, group, port and conntrack requests.</summary>
public sealed partial class OpenFlowConnection
{
    /// <summary>
    /// Applies all changes in order, or none: either every change is in effect when the task completes, or it fails
    /// and nothing was changed. Packets see all of them at once. Deletions alone are an exception, see the remarks.
    /// </summary>
    /// <remarks>
    /// If Open vSwitch refuses a message of a bundle on arrival, the bundle stays open without it, and a commit would apply the rest. So the commit
    /// is sent only after the answer to closing the bundle shows that every message was accepted. If cancelled before that, nothing is applied; if
    /// cancelled later, the outcome is unknown. The exception is a bundle of deletions alone, which is sent together with its commit and may be
    /// applied in part. That does no harm as long as the caller learns of the refusal, and the reply comes one iteration of the switch's main loop
    /// earlier.
    /// </remarks>
    /// <exception cref="OpenFlowException">
    /// Refused: <see cref="OpenFlowException.Change"/> is the change the switch named. Disconnected or Timeout: the
    /// outcome is unknown.
    /// </exception>
    public Task ApplyBundleAsync(IReadOnlyList<FlowMod> mods, CancellationToken cancellationToken = default) =>
        ApplyBundleAsync((IReadOnlyList<BridgeChange>)mods, cancellationToken);

    /// <inheritdoc cref="ApplyBundleAsync(IReadOnlyList{FlowMod}, CancellationToken)"/>
    /// <exception cref="ArgumentException">A group has more buckets than a message has room for.</exception>
    public async Task ApplyBundleAsync(IReadOnlyList<BridgeChange> mods, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(mods);
        if (mods.Count == 0) return;
        await new BundleTransaction(_channel, Interlocked.Increment(ref _nextBundle), mods).ApplyAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Applies the changes one after the other and waits for a barrier. The changes that were not refused stay in
    /// effect when another one is; the error names the first refused change.
    /// </summary>
    /// <exception cref="OpenFlowException">A change was refused, or the connection failed.</exception>
    public Task ApplyAsync(IReadOnlyList<FlowMod> mods, CancellationToken cancellationToken = default) => ApplyAsync(mods, [], cancellationToken);

    /// <summary>Applies the changes, and then sends the packets, in one round trip. The packets are sent even if a change is refused.</summary>
    /// <exception cref="OpenFlowException">A change or a packet was refused, or the connection failed.</exception>
    public async Task ApplyAsync(IReadOnlyList<FlowMod> mods, IReadOnlyList<PacketOut> packets, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(mods);
        ArgumentNullException.ThrowIfNull(packets);
        var count = mods.Count + packets.Count;
        if (count == 0) return;

        var first = _channel.ReserveXids(count + 1);
        var message = new WireWriter(64 + 160 * count);
        for (var i = 0; i < mods.Count; i++) MessageWriter.FlowMod(message, mods[i], first + (uint)i);
        for (var i = 0; i < packets.Count; i++) MessageWriter.PacketOut(message, packets[i], first + (uint)(mods.Count + i));
        MessageWriter.HeaderOnly(message, MessageType.BarrierRequest, first + (uint)count);

        var request = new SimpleRequest(first, count + 1, "flow_mod", index => index < mods.Count ? mods[index] : null, IsBarrierReply);
        await _channel.SendAndWaitAsync([message], request, "flow_mod", cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Waits until the switch has finished everything sent before.</summary>
    public Task BarrierAsync(CancellationToken cancellationToken = default) => _channel.RequestAsync(
        "barrier", static (w, xid) => MessageWriter.HeaderOnly(w, MessageType.BarrierRequest, xid), IsBarrierReply,
        cancellationToken);

    /// <summary>The flows of the switch, in the order it lists them.</summary>
    public async Task<IReadOnlyList<Flow>> DumpFlowsAsync(
        FlowFilter? filter = null, CancellationToken cancellationToken = default)
    {
        var statistics = await DumpStatisticsAsync(filter, cancellationToken).ConfigureAwait(false);
        return [.. statistics.Select(entry => entry.Flow)];
    }

    /// <summary>The flows of the switch with their counters, in the order it lists them.</summary>
    public async Task<IReadOnlyList<FlowStatistics>> DumpStatisticsAsync(
        FlowFilter? filter = null, CancellationToken cancellationToken = default)
    {
        var flows = new List<FlowStatistics>();
        await _channel.RequestAsync(
            "dump flows", (w, xid) => MessageWriter.FlowDescRequest(w, filter ?? FlowFilter.All, xid),
            (type, body) => ReadMultipart(
                type, MultipartType.FlowDesc, body, part => ReplyReader.ReadFlows(part, flows)),
            cancellationToken).ConfigureAwait(false);
        return flows;
    }

    /// <summary>Deletes all conntrack entries of a zone.</summary>
    public Task FlushZoneAsync(ushort zone, CancellationToken cancellationToken = default) =>
        WithBarrierAsync("flush zone", (w, xid) => MessageWriter.CtFlushZone(w, zone, xid), cancellationToken);

    /// <summary>Deletes the matching conntrack entries. Requires Open vSwitch 3.1 or later.</summary>
    /// <exception cref="OpenFlowException">Refused as OFPBRC_BAD_SUBTYPE by an older switch.</exception>
    public Task FlushConnectionsAsync(CtFlush flush, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(flush);
        return WithBarrierAsync(
            "flush connections", (w, xid) => MessageWriter.CtFlush(w, flush, xid), cancellationToken);
    }

    private static bool IsBarrierReply(MessageType type, ReadOnlySpan<byte> body) => type == MessageType.BarrierReply;

    private static bool ReadMultipart(
        MessageType type, MultipartType expected, ReadOnlySpan<byte> body, Action<ReadOnlySpan<byte>> read)
    {
        if (type != MessageType.MultipartReply) return false;
        var r = new WireReader(body);
        if ((MultipartType)r.U16() != expected) throw OpenFlowException.Malformed("a multipart reply of another type");
        var more = (r.U16() & 1) != 0;
        r.Skip(4);
        read(body[8..]);
        return !more;
    }

    private Task WithBarrierAsync(
        string operation, Action<WireWriter, uint> write, CancellationToken cancellationToken)
    {
        var xid = _channel.ReserveXids(2);
        var message = new WireWriter(256);
        write(message, xid);
        MessageWriter.HeaderOnly(message, MessageType.BarrierRequest, xid + 1);
        var request = new SimpleRequest(xid, 2, operation, null, IsBarrierReply);
        return _channel.SendAndWaitAsync([message], request, operation, cancellationToken);
    }

    private const uint AllGroups = 0xfffffffc;

    /// <summary>The groups of the bridge, by number.</summary>
    public Task<IReadOnlyList<GroupDescription>> DumpGroupsAsync(CancellationToken cancellationToken = default) =>
        DumpGroupsAsync(AllGroups, cancellationToken);

    /// <summary>One group; null if the bridge does not have it.</summary>
    public async Task<GroupDescription?> DumpGroupAsync(uint group, CancellationToken cancellationToken = default) =>
        (await DumpGroupsAsync(group, cancellationToken).ConfigureAwait(false)).FirstOrDefault();

    private async Task<IReadOnlyList<GroupDescription>> DumpGroupsAsync(uint group, CancellationToken cancellationToken)
    {
        var groups = new List<GroupDescription>();
        await _channel.RequestAsync(
            "dump groups", (w, xid) => MessageWriter.GroupDescRequest(w, group, xid),
            (type, body) => ReadMultipart(type, MultipartType.GroupDesc, body, part => GroupReader.Read(part, groups)),
            cancellationToken).ConfigureAwait(false);
        return [.. groups.OrderBy(group => group.Id)];
    }

    /// <summary>Deletes a group, and with it the flows that send packets to it. A missing group is no error.</summary>
    public Task DeleteGroupAsync(uint group, CancellationToken cancellationToken = default) =>
        WithBarrierAsync("delete group", (w, xid) => GroupMod.Delete(group).WriteTo(w, xid), cancellationToken);

    private volatile Action? _flowsChanged;
    private Func<byte, ulong, bool>? _isUnwatched;

    /// <summary>
    /// Calls <paramref name="changed"/> when another client adds, modifies or deletes flows, or flows expire. Monitoring lasts from the task's
    /// completion until the connection closes. A second call replaces the callback.
    /// </summary>
    /// <param name="changed">Runs on the receive loop, so it must return at once. One call may stand for several changes.</param>
    /// <exception cref="OpenFlowException">Refused by an Open vSwitch that has no flow monitors in OpenFlow 1.5.</exception>
    public Task MonitorFlowsAsync(Action changed, CancellationToken cancellationToken = default) => MonitorFlowsAsync(changed, null, cancellationToken);

    /// <inheritdoc cref="MonitorFlowsAsync(Action, CancellationToken)"/>
    /// <param name="changed">Runs on the receive loop, so it must return at once. One call may stand for several changes.</param>
    /// <param name="exceptIn">A table to ignore, such as one that <see cref="LearnAction"/> fills.</param>
    public Task MonitorFlowsAsync(Action changed, byte? exceptIn, CancellationToken cancellationToken = default) =>
        MonitorFlowsExceptAsync(changed, (table, _) => table == exceptIn, cancellationToken);

    /// <inheritdoc cref="MonitorFlowsAsync(Action, CancellationToken)"/>
    /// <param name="changed">Runs on the receive loop, so it must return at once. One call may stand for several changes.</param>
    /// <param name="isUnwatched">Selects the flows to ignore, by table and cookie. Runs on the receive loop.</param>
    public async Task MonitorFlowsExceptAsync(Action changed, Func<byte, ulong, bool> isUnwatched, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(changed);
        _isUnwatched = isUnwatched;
        if (Interlocked.Exchange(ref _flowsChanged, changed) is not null) return;
        try
        {
            await _channel.RequestAsync(
                "monitor flows", MessageWriter.FlowMonitorRequest,
                static (type, body) => ReadMultipart(type, MultipartType.FlowMonitor, body, static _ => { }),
                cancellationToken).ConfigureAwait(false);
        }
        catch
        {
            _flowsChanged = null;
            throw;
        }
    }

    /// <summary>Handles packet-ins and flow monitor updates, which belong to no request.</summary>
    private void HandleUnsolicited(MessageType type, ReadOnlySpan<byte> body)
    {
        if (type == MessageType.PacketIn) _packetReceived?.Invoke(PacketIn.Read(body));
        if (_flowsChanged is not { } changed || type != MessageType.MultipartReply) return;
        var r = new WireReader(body);
        if ((MultipartType)r.U16() == MultipartType.FlowMonitor && ReplyReader.HasForeignChanges(body[8..], _isUnwatched!)) changed();
    }
}
