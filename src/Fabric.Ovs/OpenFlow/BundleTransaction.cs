namespace Fabric.Ovs.OpenFlow;

/// <summary>Sends an OpenFlow bundle, and commits it once all its messages are accepted. A bundle of only deletions is committed at once.</summary>
internal sealed class BundleTransaction(OpenFlowChannel channel, uint bundle, IReadOnlyList<BridgeChange> mods)
{
    // A message has a 16-bit length, and a bundled group_mod needs 40 bytes besides its buckets.
    private const int MaxBucketBytes = ushort.MaxValue - 40;

    public async Task ApplyAsync(CancellationToken cancellationToken)
    {
        // Check before sending anything: if the length overflowed, Open vSwitch would accept a truncated group.
        foreach (var mod in mods.OfType<GroupMod>())
        {
            if (mod.MeasureBuckets() > MaxBucketBytes)
            {
                throw new ArgumentException(
                    $"the {mod.Group.Buckets.Length} buckets of group {mod.Group.Id} have more than {MaxBucketBytes} bytes", nameof(mods));
            }
        }

        var firstXid = channel.ReserveXids(mods.Count + 3);
        BridgeChange? ModAt(int index) => index >= 1 && index <= mods.Count ? mods[index - 1] : null;
        var commitsAtOnce = mods.All(static mod => mod.IsDeletion);
        var messages = EncodeMessages(firstXid, commitsAtOnce);
        if (commitsAtOnce)
        {
            var request = new SimpleRequest(firstXid, mods.Count + 3, "bundle", ModAt, BundleReply(BundleControl.CommitReply));
            await channel.SendAndWaitAsync(messages, request, "bundle", cancellationToken).ConfigureAwait(false);
            return;
        }

        var closeRequest = new SimpleRequest(firstXid, mods.Count + 2, "bundle", ModAt, BundleReply(BundleControl.CloseReply));
        try
        {
            await channel.SendAndWaitAsync(messages, closeRequest, "bundle", cancellationToken).ConfigureAwait(false);
        }
        catch
        {
            Discard();
            throw;
        }

        // If the commit refuses a change, the error has the xid of that change. So this request owns those xids as well.
        var commit = new SimpleRequest(firstXid, mods.Count + 3, "bundle", ModAt, BundleReply(BundleControl.CommitReply));
        var message = new WireWriter(64);
        MessageWriter.Bundle(message, BundleControl.CommitRequest, bundle, firstXid + (uint)mods.Count + 2);
        await channel.SendAndWaitAsync([message], commit, "bundle commit", cancellationToken).ConfigureAwait(false);
    }

    private static SimpleRequest.ReplyHandler BundleReply(BundleControl expected) => (type, body) =>
        type == MessageType.BundleControl && body.Length >= 6 && (BundleControl)((body[4] << 8) | body[5]) == expected;

    /// <summary>
    /// The messages of a bundle, in parts: the next part is encoded while the switch reads one, and no part is large.
    /// </summary>
    private IEnumerable<WireWriter> EncodeMessages(uint firstXid, bool commitsAtOnce)
    {
        const int partLength = 256;
        for (var start = 0; start < mods.Count; start += partLength)
        {
            var end = Math.Min(start + partLength, mods.Count);
            var part = new WireWriter(64 + 192 * (end - start));
            if (start == 0) MessageWriter.Bundle(part, BundleControl.OpenRequest, bundle, firstXid);
            for (var i = start; i < end; i++) MessageWriter.BundleAdd(part, bundle, mods[i], firstXid + 1 + (uint)i);
            var closeXid = firstXid + 1 + (uint)mods.Count;
            if (end == mods.Count) MessageWriter.Bundle(part, BundleControl.CloseRequest, bundle, closeXid);
            if (end == mods.Count && commitsAtOnce) MessageWriter.Bundle(part, BundleControl.CommitRequest, bundle, closeXid + 1);
            yield return part;
        }
    }

    /// <summary>Drops a bundle that will not be committed; otherwise the switch keeps it until it ages out.</summary>
    private void Discard()
    {
        var xid = channel.ReserveXids(1);
        var message = new WireWriter(64);
        MessageWriter.Bundle(message, BundleControl.DiscardRequest, bundle, xid);
        channel.SendInBackground(message);
    }
}

/// <summary>Types of OFPT_BUNDLE_CONTROL (OpenFlow 1.5.1, 7.3.9.1).</summary>
internal enum BundleControl : ushort
{
    OpenRequest = 0,
    CloseRequest = 2,
    CloseReply = 3,
    CommitRequest = 4,
    CommitReply = 5,
    DiscardRequest = 6,
}
