using System.Collections.Immutable;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Node.Base;

/// <summary>What <c>fabric-node uninstall</c> removes for a feature.</summary>
/// <param name="PortRemovedAsync">Called for each pod's port that was removed from a bridge that is not Fabric's.</param>
/// <param name="Folders">Removed in this order if they are empty.</param>
/// <param name="CleanNodeAsync">Removes what the feature has written on the Node object.</param>
public sealed record FeatureCleanup(
    Func<AttachmentId, Task> PortRemovedAsync, ImmutableArray<string> Folders, Func<IKubernetesApi, NodeName, CancellationToken, Task> CleanNodeAsync);
