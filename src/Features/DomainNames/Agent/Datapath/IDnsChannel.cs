using Fabric.Ovs.OpenFlow;

namespace Fabric.DomainNames.Agent;

/// <summary>A connection to the bridge for DNS answers and the flows of their addresses. Failures are <see cref="OpenFlowException"/>.</summary>
internal interface IDnsChannel : IAsyncDisposable
{
    /// <summary>Reads the flows for resolved addresses.</summary>
    Task<IReadOnlyList<Flow>> DumpAsync(CancellationToken cancellationToken);

    /// <summary>Empty if the datapath has no meters.</summary>
    Task<IReadOnlyList<MeterStatistics>> ReadMetersAsync(CancellationToken cancellationToken);

    /// <summary>Completes when the packets that Open vSwitch has queued so far are received.</summary>
    Task DrainAsync(CancellationToken cancellationToken);

    /// <summary>Changes the flows, and then sends the packets.</summary>
    Task SendAsync(IReadOnlyList<FlowMod> changes, IReadOnlyList<PacketOut> packets, CancellationToken cancellationToken);
}

/// <param name="received">Called on any thread.</param>
internal delegate Task<IDnsChannel> DnsConnector(string bridge, Action<PacketIn> received, CancellationToken cancellationToken);
