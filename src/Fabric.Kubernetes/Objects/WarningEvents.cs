using Fabric.Messages;

namespace Fabric.Kubernetes;

/// <summary>An Event that says what is wrong with an object.</summary>
public static class WarningEvents
{
    /// <inheritdoc cref="DeduplicatedEvent.WriteAsync"/>
    public static Task WriteAsync(
        IKubernetesApi api, NodeName node, InvolvedObject involved, string reason, string text, DateTimeOffset now, CancellationToken cancellationToken) =>
        DeduplicatedEvent.WriteAsync(api, node, involved, new EventText("Warning", reason, text), now, cancellationToken);
}
