using System.Collections.Immutable;
using Fabric.Agent.Kubernetes;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Policy.Agent;

/// <summary>Checks whether the cluster's Service addresses are within <c>--service-cidr</c>.</summary>
/// <remarks>
/// Connections to these addresses are evaluated after the host has chosen an endpoint. An isolated pod can't reach a Service outside that range, unless a
/// rule allows the Service's own address.
/// </remarks>
internal sealed class ServiceCidrCheck(
    IKubernetesApi api, ImmutableArray<Cidr> configured, TimeProvider time, ILogger<ServiceCidrCheck> log, Func<double> jitter)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromHours(1);

    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(30);

    /// <summary>The error, or null.</summary>
    public string? Fault { get; private set; }

    /// <summary>Checks periodically until cancelled, because ranges can be added.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            var wait = PollInterval;
            try
            {
                Evaluate(await ServiceRanges.ReadAsync(api, cancellationToken));
            }
            catch (KubernetesException)
            {
                // An unreachable API is reported elsewhere.
                wait = RetryAfter;
            }
            await Task.Delay(wait * (1 + jitter()), time, cancellationToken);
        }
    }

    private void Evaluate(ImmutableArray<Cidr> actual)
    {
        var before = Fault;
        ImmutableArray<Cidr> outside = [.. actual.Where(r => !configured.Any(g => g.Contains(r)))];
        Fault = outside.IsEmpty ? null
            : $"--service-cidr is {string.Join(',', configured)}, but the cluster's Services use {string.Join(", ", outside)}, "
                + "which pods isolated by a network policy can't reach: correct --service-cidr";
        if (Fault is not null && Fault != before)
            log.LogWarning("{Problem}", Fault);
    }
}
