using Fabric.Messages;

namespace Fabric.Archive;

/// <summary>Reads the archive's segments (files with up to an hour of a node's history), from its storage or through an agent.</summary>
public interface ISegmentSource
{
    /// <param name="since">Null for all that the archive has.</param>
    /// <param name="until">Null for up to now.</param>
    Task<SegmentList> ListAsync(NodeName node, DateTimeOffset? since, DateTimeOffset? until, CancellationToken cancellationToken);

    /// <returns>Null if it no longer exists, as after a merge.</returns>
    Task<byte[]?> ReadAsync(SegmentId id, CancellationToken cancellationToken);
}
