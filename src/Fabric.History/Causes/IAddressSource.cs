using Fabric.Messages;

namespace Fabric.History;

/// <summary>A feature's part in <c>why ADDRESS</c>.</summary>
public interface IAddressSource : IContribution
{
    /// <summary>What the feature does with the address at that moment, and how it came to; nothing if the address does not concern it.</summary>
    Task<IEnumerable<AddressFinding>> ExplainAsync(NodeHistory history, IpAddress address, PastState past, CancellationToken cancellationToken);
}
