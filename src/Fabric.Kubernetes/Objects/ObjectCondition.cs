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
    DateTimeOffset? LastTransitionTime = null,
    DateTimeOffset? LastHeartbeatTime = null);
