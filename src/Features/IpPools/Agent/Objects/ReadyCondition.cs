using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.IpPools.Agent;

/// <summary>The Ready condition of a PodIPPool or a PodIPClaim. docs/reference/conditions.md lists the reasons.</summary>
internal sealed record ReadyCondition(bool IsTrue, string Reason, string Message)
{
    public const string Invalid = "Invalid", Overlaps = "Overlaps", Immutable = "Immutable", InUse = "InUse", Pending = "Pending";
    public const string Conflict = "Conflict";

    /// <summary>Escaped as in <see cref="ObjectCondition"/>, so that it equals the stored message.</summary>
    public string Message { get; init => field = Printable.Escape(value); } = Printable.Escape(Message);

    /// <summary>Whether the spec does not take effect until it is corrected.</summary>
    public bool IsRejection => Reason is Invalid or Overlaps or Immutable;

    public static ReadyCondition False(string reason, string message) => new(false, reason, message);

    public static ReadyCondition FromPoolRejection(Rejection rejection) => False(rejection.Code switch
    {
        RejectionCode.AddressInUse => Overlaps,
        RejectionCode.NetworkExists => Immutable,
        _ => Invalid,
    }, rejection.Message);

    public static ReadyCondition? Find(ImmutableArray<ObjectCondition>? conditions) => conditions?.FirstOrDefault(c => c.Type == StatusPatch.Ready) is { } ready
        ? new ReadyCondition(ready.Status == "True", ready.Reason ?? "", ready.Message ?? "")
        : null;

    /// <summary>The fields that the statuses of both kinds have.</summary>
    public JsonObject ToStatus(IApiObject o, ImmutableArray<ObjectCondition>? conditions, DateTimeOffset now) => new()
    {
        ["observedGeneration"] = o.Metadata.Generation, ["conditions"] = StatusPatch.WithReadyCondition(conditions ?? [], IsTrue, Reason, Message, now).All,
    };
}
