using System.Collections.Immutable;
using Fabric.Actors;

namespace Fabric.Cluster;

/// <summary>The objects that ask for virtual networks, as the holder of the singletons follows and answers them while it holds their lease.</summary>
public interface INetworkObjects
{
    /// <summary>Raised after each change of what <see cref="Look"/> gives.</summary>
    ChangeSignal Changed { get; }

    /// <summary>All of them, in a fixed order; null until they have been read in full since <see cref="RunAsync"/> began.</summary>
    /// <remarks>They may be out of date: an object may have changed since, and may not have its last answer yet.</remarks>
    ImmutableArray<NetworkObservation>? Look();

    /// <summary>
    /// Sets the answer for each object, by its uid. Objects without an answer stay as they are. Returns at once; <see cref="RunAsync"/> writes what
    /// differs.
    /// </summary>
    void Answer(ImmutableSortedDictionary<string, NetworkAnswer> answers);

    /// <summary>Follows and answers them until cancelled, and then returns; what fails meanwhile is reported and tried again.</summary>
    Task RunAsync(CancellationToken cancellationToken);
}
