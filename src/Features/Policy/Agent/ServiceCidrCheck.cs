using System.Collections.Immutable;
using Fabric.Agent.Kubernetes;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Policy.Agent;

/// <summary>Checks whether the cluster's Service addresses are within <c>--service-cidr</c>.</summary>
/// <remarks>
/// Policies evaluate a connection to that range after the host has chosen an endpoint. Outside it they see the ClusterIP, so an isolated pod can't reach
/// such a Service unless a rule allows that address.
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
        var (configuredText, outsideText) = (string.Join(',', configured), string.Join(", ", outside));
        Fault = outside.IsEmpty ? null
            : $"--service-cidr is {configuredText}, but the cluster's Services use {outsideText}, "
                + "which pods isolated by a network policy can't reach: correct --service-cidr";
        if (Fault is not null && Fault != before)
        {
            log.LogWarning("--service-cidr is {Configured}, but the cluster's Services use {Outside}, "
                + "which pods isolated by a network policy can't reach: correct --service-cidr", configuredText, outsideText);
        }
    }
}
