using System.Collections.Immutable;
using System.Globalization;
using Fabric.Datapath;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Policy.Agent;

/// <summary>Checks whether the cluster's Service addresses are within <c>--service-cidr</c>.</summary>
/// <remarks>
/// Connections to these addresses are evaluated after the host has chosen an endpoint. An isolated pod can't reach a Service outside that range, unless a
/// rule allows the Service's own address.
/// </remarks>
internal sealed class ServiceCidrCheck(IKubernetesApi api, ImmutableArray<Cidr> given, TimeProvider time, AgentLog log, Func<double> jitter)
{
    private static readonly TimeSpan LookEvery = TimeSpan.FromHours(1);

    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(30);

    /// <summary>The error, or null.</summary>
    public string? Fault { get; private set; }

    /// <summary>Checks periodically until cancelled, because ranges can be added.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            var wait = LookEvery;
            try
            {
                Judge(await ReadAsync(cancellationToken));
            }
            catch (KubernetesException)
            {
                // An unreachable API is reported elsewhere.
                wait = RetryAfter;
            }
            await Task.Delay(wait * (1 + jitter()), time, cancellationToken);
        }
    }

    private void Judge(ImmutableArray<Cidr> real)
    {
        var before = Fault;
        ImmutableArray<Cidr> outside = [.. real.Where(r => !given.Any(g => g.Contains(r)))];
        Fault = outside.IsEmpty ? null
            : $"--service-cidr is {string.Join(',', given)}, and Services have addresses of {string.Join(", ", outside)}: pods that policies isolate do not reach them";
        if (Fault is not null && Fault != before)
            log.Warn(Fault);
    }

    /// <summary>The Service CIDRs or, if the API does not provide them, the ClusterIP of the <c>kubernetes</c> Service.</summary>
    private async Task<ImmutableArray<Cidr>> ReadAsync(CancellationToken cancellationToken)
    {
        try
        {
            var ranges = await api.ListAsync(ServiceCidrObject.Resource, ObjectQuery.All, 0, null, "0", cancellationToken);
            if (!ranges.Items.IsEmpty)
                return [.. ranges.Items.SelectMany(r => ServiceReader.Read(r))];
        }
        catch (KubernetesException e) when (e.Fault is ApiFault.NotFound or ApiFault.Forbidden)
        {
            // An API server older than 1.33.
        }
        try
        {
            var service = await api.GetAsync(ServiceObject.Resource, "default", "kubernetes", cancellationToken);
            return Cidrs((service.Spec?.ClusterIPs ?? []).Select(ip => ip.Contains(':', StringComparison.Ordinal) ? $"{ip}/128" : $"{ip}/32"));
        }
        catch (KubernetesException e) when (e.Fault is ApiFault.NotFound or ApiFault.Forbidden)
        {
            return [];
        }
    }

    private static ImmutableArray<Cidr> Cidrs(IEnumerable<string> texts) =>
        [.. texts.Select(t => Cidr.TryParse(t, CultureInfo.InvariantCulture, out var cidr) ? cidr : (Cidr?)null).OfType<Cidr>()];
}
