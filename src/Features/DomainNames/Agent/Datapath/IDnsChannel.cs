using Fabric.Ovs.OpenFlow;

namespace Fabric.DomainNames.Agent;

/// <summary>
/// An OpenFlow connection that receives DNS answers and installs flows for the resolved addresses. Failures are <see cref="OpenFlowException"/>.
/// </summary>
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
