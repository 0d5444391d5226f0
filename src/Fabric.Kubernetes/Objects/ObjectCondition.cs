using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Kubernetes;

/// <summary>One condition of an object's status (Kubernetes API conventions, "Typical status properties").</summary>
/// <param name="Status">True, False or Unknown.</param>
/// <param name="Reason">A machine-readable reason in CamelCase.</param>
/// <param name="Message">A human-readable explanation.</param>
/// <param name="LastHeartbeatTime">Only a Node's conditions have it.</param>
public sealed record ObjectCondition(
    string Type,
    string Status,
    string? Reason = null,
    string? Message = null,
    [property: JsonPropertyOrder(1)] DateTimeOffset? LastTransitionTime = null,
    [property: JsonPropertyOrder(1)] DateTimeOffset? LastHeartbeatTime = null)
{
    /// <summary>Always escaped, because kubectl prints it and it may quote a tenant.</summary>
    public string? Message { get; init => field = Printable.Escape(value); } = Printable.Escape(Message);
}
