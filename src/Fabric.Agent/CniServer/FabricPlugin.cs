using Fabric.Agent.Base;
using Fabric.Agent.CniSpec;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Messages.Cni;

namespace Fabric.Agent.CniServer;

/// <summary>The plugin for interfaces on Fabric's own bridge. Lives on the event loop.</summary>
internal sealed class FabricPlugin(
    NodeProjection projection, ISwitch ovs, Func<Readiness> readiness, HostPortClaims hostPorts, Attacher attacher, AttachmentCheck check, Detacher detacher)
    : IInterfacePlugin
{
    public bool Serves(CniConfiguration configuration) => configuration.Extension is null;

    public async Task<(CniResult? Result, CniError? Error)> AddAsync(
        CniRequest request, Sandbox sandbox, IpamInvoker? ipam, CancellationToken cancellationToken)
    {
        if (readiness() is { IsReady: false, IsPoolExhausted: false } status)
            return (null, CniErrors.TryAgainLater(status.Reason, request.Correlation));
        if (request.Configuration.Ipam?.Type == "dhcp")
        {
            return (null, CniErrors.UnsupportedField("ipam.type", "dhcp",
                "no DHCP server can answer on the fabric's pod network; omit ipam to get an address from Fabric, or use host-local or static",
                request.Correlation));
        }
        var (annotated, invalid) = Annotate(request);
        if (annotated is null)
            return (null, invalid);
        if (annotated.Configuration.Runtime.Bandwidth?.Egress is { } egress && !ovs.HasMeters)
        {
            return (null, CniErrors.UnsupportedField("runtimeConfig.bandwidth.egressRate", $"{egress.BitsPerSecond}",
                "this host's Open vSwitch has no meters, which need Linux 4.15; remove the limit", request.Correlation));
        }
        if (hostPorts.Claim(annotated) is { } portError)
            return (null, portError);
        try
        {
            return await attacher.AttachAsync(annotated, sandbox, ipam, cancellationToken);
        }
        finally
        {
            hostPorts.Release(annotated);
        }
    }

    public Task<CniError?> CheckAsync(CniRequest request, Sandbox sandbox, IpamInvoker? ipam, CancellationToken cancellationToken) =>
        check.CheckAsync(request, sandbox, ipam, cancellationToken);

    // Call the IPAM plugin even if Fabric has no record of the attachment: the plugin may hold an older lease.
    public async Task<CniError?> DelAsync(CniRequest request, Sandbox? sandbox, IpamInvoker? ipam, CancellationToken cancellationToken) =>
        await detacher.DelAsync(request, cancellationToken) ?? (ipam is null ? null : await ipam.ForwardWithoutResultAsync(cancellationToken));

    public async Task<CniError?> StatusAsync(CniRequest request, IpamInvoker? ipam, CancellationToken cancellationToken)
    {
        var status = readiness();
        if (!status.IsReady)
        {
            return status.Code == (int)CniErrorCode.NotAvailableAndImpaired
                ? CniErrors.NotAvailableAndImpaired(status.Reason, request.Correlation)
                : CniErrors.NotAvailable(status.Reason, request.Correlation);
        }
        return ipam is null ? null : await ipam.ForwardWithoutResultAsync(cancellationToken);
    }

    /// <summary>Completes the configuration with the pod's annotations.</summary>
    private (CniRequest? Request, CniError? Error) Annotate(CniRequest request)
    {
        if (request is not { Annotations: { } annotations, Args.Pod: { } pod } || request.Attachment!.Value.IfName.Value != PodAnnotations.PrimaryInterface)
            return (request, null);
        var (configuration, error) = AnnotatedConfiguration.Apply(request.Configuration, annotations, pod, request.Correlation);
        if (configuration is null || ReferenceEquals(configuration, request.Configuration))
            return (configuration is null ? null : request, error);
        // The annotations can't be read. A repeated ADD with the same configuration then keeps those of the first ADD.
        if (configuration.Annotations == AppliedAnnotations.Unread
            && projection.State.Ports.GetValueOrDefault(request.Attachment!.Value)?.Request is { } before
            && ConfigurationDigest.ExtendsWithAnnotations(before.ConfigurationDigest, configuration.Digest))
            configuration = configuration with { Digest = before.ConfigurationDigest, Annotations = AppliedAnnotations.None };
        return (request with { Configuration = configuration }, null);
    }
}
