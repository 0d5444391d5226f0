using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.IpPools;

internal sealed class IpPoolEvents : FeatureEvents
{
    public override string StreamKind => IpPoolsChanged.StreamKind;

    public override void AddNodeEvents(EventCatalog.Builder events) =>
        events.AddObserved("ip-pools-changed/1", IpPoolJson.Default.IpPoolsChanged);

    public override void AddClusterEvents(EventCatalog.Builder events) => events
        .Add("ip-pool-set/1", IpPoolJson.Default.PoolSet)
        .Add("ip-pool-removed/1", IpPoolJson.Default.PoolRemoved)
        .Add("ip-block-taken/1", IpPoolJson.Default.BlockTaken)
        .Add("ip-block-returned/1", IpPoolJson.Default.BlockReturned)
        .Add("ip-block-quarantine-ended/1", IpPoolJson.Default.QuarantineEnded)
        .Add("ip-claim-reserved/1", IpPoolJson.Default.ClaimReserved)
        .Add("ip-claim-bound/1", IpPoolJson.Default.ClaimBound)
        .Add("ip-claim-unbound/1", IpPoolJson.Default.ClaimUnbound)
        .Add("ip-claim-released/1", IpPoolJson.Default.ClaimReleased);
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(IpPoolsChanged))]
[JsonSerializable(typeof(IpPoolState))]
[JsonSerializable(typeof(IpPoolEvent.PoolSet))]
[JsonSerializable(typeof(IpPoolEvent.PoolRemoved))]
[JsonSerializable(typeof(IpPoolEvent.BlockTaken))]
[JsonSerializable(typeof(IpPoolEvent.BlockReturned))]
[JsonSerializable(typeof(IpPoolEvent.QuarantineEnded))]
[JsonSerializable(typeof(IpPoolEvent.ClaimReserved))]
[JsonSerializable(typeof(IpPoolEvent.ClaimBound))]
[JsonSerializable(typeof(IpPoolEvent.ClaimUnbound))]
[JsonSerializable(typeof(IpPoolEvent.ClaimReleased))]
internal sealed partial class IpPoolJson : JsonSerializerContext;
