using Fabric.Actors;
using Fabric.Kubernetes;

namespace Fabric.Policy.Agent;

/// <summary>The informer of one kind of policy, without its object type.</summary>
internal interface IPolicyWatch
{
    ResourceKind Kind { get; }

    IEnumerable<PolicySummary> Policies { get; }

    bool HasSynced { get; }

    KubernetesException? Fault { get; }

    ChangeSignal Changed { get; }

    Task RunAsync(CancellationToken cancellationToken);
}

internal sealed class PolicyWatch<T>(ResourceKind<T> kind, Informer<T, PolicySummary> informer) : IPolicyWatch
    where T : class, IApiObject
{
    public ResourceKind Kind => kind;

    public IEnumerable<PolicySummary> Policies => informer.Objects.Values;

    public bool HasSynced => informer.HasSynced;

    public KubernetesException? Fault => informer.Fault;

    public ChangeSignal Changed => informer.Changed;

    public Task RunAsync(CancellationToken cancellationToken) => informer.RunAsync(cancellationToken);
}
