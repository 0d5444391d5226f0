namespace Fabric.Ovs.OpenFlow;

/// <summary>Meter requests.</summary>
public sealed partial class OpenFlowConnection
{
    private const string MeterExists = "OFPMMFC_METER_EXISTS";

    /// <summary>The datapath's maximum number of meters; 0 if it does not support meters, as on Linux before 4.15.</summary>
    public async Task<uint> CountPossibleMetersAsync(CancellationToken cancellationToken = default)
    {
        uint maxMeters = 0;
        await _channel.RequestAsync(
            "read meter features", MessageWriter.MeterFeaturesRequest,
            (type, body) => ReadMultipart(type, MultipartType.MeterFeatures, body, part => maxMeters = new WireReader(part).U32()),
            cancellationToken).ConfigureAwait(false);
        return maxMeters;
    }

    /// <summary>The meters of the bridge, by number.</summary>
    public async Task<IReadOnlyList<Meter>> DumpMetersAsync(CancellationToken cancellationToken = default)
    {
        var meters = new List<Meter>();
        await _channel.RequestAsync(
            "dump meters", MessageWriter.MeterDescRequest,
            (type, body) => ReadMultipart(type, MultipartType.MeterDesc, body, part => Meter.Read(part, meters)),
            cancellationToken).ConfigureAwait(false);
        return [.. meters.OrderBy(meter => meter.Id)];
    }

    /// <summary>The counters of one meter, or of all if <paramref name="meter"/> is null.</summary>
    public async Task<IReadOnlyList<MeterStatistics>> DumpMeterStatisticsAsync(uint? meter = null, CancellationToken cancellationToken = default)
    {
        var statistics = new List<MeterStatistics>();
        await _channel.RequestAsync(
            "read meter statistics", (w, xid) => MessageWriter.MeterRequest(w, MultipartType.MeterStats, meter ?? uint.MaxValue, xid),
            (type, body) => ReadMultipart(type, MultipartType.MeterStats, body, part => MeterStatistics.Read(part, statistics)),
            cancellationToken).ConfigureAwait(false);
        return statistics;
    }

    /// <summary>Adds a meter, or updates the meter with the same id.</summary>
    /// <exception cref="OpenFlowException">The datapath does not support meters, or has reached its limit.</exception>
    public async Task SetMeterAsync(Meter meter, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(meter);
        try
        {
            await WithBarrierAsync("add meter", (w, xid) => MessageWriter.MeterMod(w, MeterCommand.Add, meter, xid), cancellationToken).ConfigureAwait(false);
        }
        catch (OpenFlowException e) when (e.ErrorName == MeterExists)
        {
            await WithBarrierAsync("change meter", (w, xid) => MessageWriter.MeterMod(w, MeterCommand.Modify, meter, xid), cancellationToken)
                .ConfigureAwait(false);
        }
    }

    /// <summary>Deletes a meter, and with it the flows that send packets through it. A missing meter is no error.</summary>
    public Task DeleteMeterAsync(uint meter, CancellationToken cancellationToken = default) => WithBarrierAsync(
        "delete meter", (w, xid) => MessageWriter.MeterMod(w, MeterCommand.Delete, new Meter(meter, 0, 0), xid), cancellationToken);
}

/// <summary>What is done to a meter (OpenFlow 1.5.1, 7.3.4.5).</summary>
internal enum MeterCommand : ushort
{
    Add = 0,
    Modify = 1,
    Delete = 2,
}
