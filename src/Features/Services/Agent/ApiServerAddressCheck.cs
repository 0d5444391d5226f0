using System.Collections.Immutable;
using Fabric.Agent.Base;
using Fabric.Agent.Endpoints;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Services.Agent;

/// <summary>Reports that agents know the API server only by a ClusterIP that they serve themselves. Running nodes work, but a new one can't start.</summary>
/// <param name="read">As <see cref="ApiServerAddress.Read()"/>; called on any thread.</param>
internal sealed class ApiServerAddressCheck(ImmutableArray<Cidr> serviceCidrs, Func<ApiServerAddress?> read, TimeProvider time,
    ILogger<ApiServerAddressCheck> log)
    : IAgentPart, IStatusSource
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMinutes(1);

    public string? Fault { get; private set; }

    public bool StartsBeforeRecovery => true;

    public AgentStatus AddTo(AgentStatus status) => status.WithConditions(Fault);

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            await Task.Run(Check, cancellationToken);
            await Task.Delay(CheckInterval, time, cancellationToken);
        }
    }

    public void Check()
    {
        var fault = FindFault();
        if (fault is not null && fault != Fault)
            log.LogWarning("the check of the API server's address failed: {Reason}", fault);
        Fault = fault;
    }

    private string? FindFault()
    {
        try
        {
            return read() is { } address && IpAddress.TryParse(address.Host, null, out var ip) && serviceCidrs.Any(c => c.Contains(ip))
                ? $"without kube-proxy, a new node can't reach the API server at the ClusterIP {ip} and never becomes Ready: {ApiServerAddress.Remedy}"
                : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException)
        {
            return e.Message;
        }
    }
}
