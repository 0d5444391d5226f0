namespace Fabric.Cluster;

/// <summary>One call to etcd failed. The message names the endpoint, and what to do if that is known.</summary>
/// <param name="isKnownNotApplied">Whether the request was definitely not applied, and never will be.</param>
internal sealed class EtcdException(EtcdEndpoint endpoint, string message, EtcdFault fault, bool isKnownNotApplied, Exception? inner = null)
    : Exception($"etcd {endpoint}: {message}", inner)
{
    public EtcdEndpoint Endpoint { get; } = endpoint;

    /// <summary>The message without the endpoint.</summary>
    public string Detail { get; } = message;

    public EtcdFault Fault { get; } = fault;

    public bool IsKnownNotApplied { get; } = isKnownNotApplied;

    /// <summary>Adds the failures of earlier attempts to the message.</summary>
    public EtcdException WithEarlierFailures(IReadOnlyCollection<EtcdException> earlier) => earlier.Count == 0
        ? this
        : new EtcdException(Endpoint, $"{Detail}; before that {string.Join("; ", earlier.Select(e => e.Message).Distinct())}", Fault,
            IsKnownNotApplied, this);
}
