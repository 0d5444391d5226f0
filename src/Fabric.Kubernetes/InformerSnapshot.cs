using System.Collections.Immutable;

namespace Fabric.Kubernetes;

/// <summary>An informer's objects at one version. A watch from that version brings all later changes.</summary>
public sealed record InformerSnapshot<TCached>(ImmutableSortedDictionary<ObjectKey, TCached> Objects, string ResourceVersion);

/// <summary>Reads all objects of a query.</summary>
/// <param name="add">Receives each object, on the informer's loop.</param>
/// <returns>The objects' resource version. Null if the source has no snapshot, or the transfer was interrupted.</returns>
public delegate Task<string?> SnapshotSource<TCached>(Action<ObjectKey, TCached> add, CancellationToken cancellationToken);
