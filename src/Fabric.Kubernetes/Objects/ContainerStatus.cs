namespace Fabric.Kubernetes;

/// <summary>The status of one of a Pod's containers.</summary>
/// <param name="LastState">How its previous run ended.</param>
public sealed record ContainerStatus(
    string? Name = null, int? RestartCount = null, ContainerState? State = null, ContainerState? LastState = null, bool? Ready = null);

/// <summary>Both are null for a running container.</summary>
public sealed record ContainerState(ContainerStateDetail? Waiting = null, ContainerStateDetail? Terminated = null);

/// <param name="Reason">Such as <c>OOMKilled</c> or <c>CrashLoopBackOff</c>.</param>
public sealed record ContainerStateDetail(string? Reason = null, int? ExitCode = null, DateTimeOffset? FinishedAt = null);

/// <param name="Status"><c>True</c>, <c>False</c> or <c>Unknown</c>.</param>
public sealed record PodCondition(string? Type = null, string? Status = null, string? Message = null);
