using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.VirtualIps.Agent;

/// <summary>Plans the writes that give AddressPools, and the objects that claim addresses, their desired status.</summary>
internal sealed class AddressStatusPublisher(ObjectWriter writer, NodeName node, TimeProvider time)
{
    public const string PendingEventReason = "FabricAddressPending", ChangedEventReason = "FabricAddressChanged";

    /// <summary>The delay before a pending address is reported. Another load balancer may still serve a Service without a load balancer class.</summary>
    private static readonly TimeSpan s_pendingGrace = TimeSpan.FromSeconds(5);

    /// <summary>The same in a cluster without pools, where another load balancer is more likely.</summary>
    private static readonly TimeSpan s_unclaimedGrace = TimeSpan.FromSeconds(30);

    public void Publish(IEnumerable<AddressPoolObject> pools, IEnumerable<ClaimObject> claims, AddressStatuses statuses)
    {
        foreach (var pool in pools)
        {
            if (statuses.Pools.GetValueOrDefault(pool.Metadata.Uid!) is not { } desired
                || AddressStatusPatch.Of(pool, desired, time.GetUtcNow()) is not { } status)
                continue;
            writer.Set(new ObjectWrite(AddressPoolObject.Resource.Kind, ObjectKey.Of(pool), pool.Metadata.ResourceVersion, desired,
                (api, token) => api.PatchAsync(AddressPoolObject.Resource, null, pool.Metadata.Name!, StatusPatch.Patch(status), "status", token)));
        }
        foreach (var (claim, apiVersion, statusFor, patchAsync) in claims)
        {
            if (statuses.Claims.GetValueOrDefault(claim.Ref.Uid) is not { } desired)
                continue;
            var (kind, key) = (claim.Ref.Kind, new ObjectKey(claim.Ref.Namespace is "" ? null : claim.Ref.Namespace, claim.Ref.Name));
            var involved = new InvolvedObject(apiVersion, kind, key.Name, key.Namespace, claim.Ref.Uid);
            // Before the status, because nothing records the previous address afterwards.
            if (desired.LossReason is { } loss)
                writer.Set(ObjectWrite.Warning(node, involved, ChangedEventReason, loss, time));
            if (statusFor(desired, statuses) is { } status)
                writer.Set(new ObjectWrite(kind, key, claim.Ref.ResourceVersion, status, (api, token) => patchAsync(api, StatusPatch.Patch(status), token)));
            var grace = desired.IsUnclaimed ? s_unclaimedGrace : s_pendingGrace;
            if (desired.PendingReason is { } text)
                writer.Set(ObjectWrite.Warning(node, involved, PendingEventReason, text, time) with { Delay = grace });
        }
        writer.Prune();
    }
}
