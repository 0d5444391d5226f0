using Fabric.Agent.Options;
using Fabric.Datapath;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Agent.Features;

/// <summary>A feature's hooks into the agent's startup, before its options are final.</summary>
public interface IStartStep : IContribution
{
    /// <summary>Locates the Kubernetes API, with the features' adjustments. The uninstaller uses it too.</summary>
    static KubernetesTarget LocateApi(KubernetesTarget target, RawOptions raw, TimeProvider time) =>
        InstalledFeatures.Of<IStartStep>().Aggregate(target, (adjusted, step) => step.AdjustApiTarget(adjusted, raw, time));

    KubernetesTarget AdjustApiTarget(KubernetesTarget target, RawOptions raw, TimeProvider time) => target;

    /// <summary>Whether <see cref="ResolveOptionsAsync"/> needs the Kubernetes API.</summary>
    bool UsesApi(RawOptions raw) => false;

    /// <summary>Sets options from the cluster's configuration.</summary>
    /// <returns>An action to run once the options are validated. It may refuse the start with an <see cref="AgentException"/>.</returns>
    /// <exception cref="AgentException">The agent must not start.</exception>
    Task<Action<NodeOptions>?> ResolveOptionsAsync(StartContext start, CancellationToken cancellationToken) => Task.FromResult<Action<NodeOptions>?>(null);
}

/// <summary>The inputs of a startup step, and the sinks for its messages.</summary>
/// <param name="Api">Null if the agent has none, or no step uses it.</param>
/// <param name="Errors">Receives a message for each error.</param>
public sealed record StartContext(RawOptions Raw, IKubernetesApi? Api, ICollection<string> Errors, Action<string> Report);
