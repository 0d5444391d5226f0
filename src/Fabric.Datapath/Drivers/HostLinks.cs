using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Linux.Nftables;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Datapath.Drivers;

/// <summary>Checks and repairs the host ends of pods' links.</summary>
internal sealed class HostLinks(RouteNetlink host, IngressDrop ingressDrop, bool isUserspace)
{
    /// <remarks>A missing link is not recreated: its pod is gone, or another program has removed it.</remarks>
    public ImmutableArray<HostLinkRepair> Repair(ImmutableArray<HostLinkRequest> desired)
    {
        if (desired.IsEmpty)
            return [];
        // A link that is being deleted can still be desired: while the disk is full, a DEL is journalled only later.
        var links = host.ListLinks().Where(l => l.Group != LinkReaper.RemovalGroup).ToDictionary(l => l.Index);
        var guarded = desired.Any(NeedsIngressDrop) ? ingressDrop.List().Select(c => c.Device).ToHashSet(StringComparer.Ordinal) : [];
        var wrongLimits = FindWrongRateLimits(desired);
        var repairs = ImmutableArray.CreateBuilder<HostLinkRepair>();
        foreach (var request in desired)
        {
            // Find the link by its index, which the kernel does not reuse until a reboot. Name and alias may have been changed.
            if (!links.TryGetValue(request.IfIndex, out var link) || !request.IsRepresentor && link.Kind != "veth")
                continue;
            var findings = ImmutableArray.CreateBuilder<string>();
            RepairLink(request, link, findings);
            if (NeedsIngressDrop(request) && !guarded.Contains(request.Name.Value))
            {
                ingressDrop.Add(request.Name.Value);
                findings.Add("the node's network stack answered the pod instead of Open vSwitch");
            }
            if (wrongLimits.Contains(request.IfIndex))
            {
                host.LimitRate(request.IfIndex, BucketOf(request.Ingress!));
                findings.Add("the pod's ingress bandwidth limit was missing or wrong");
            }
            if (findings.Count > 0)
                repairs.Add(new HostLinkRepair(request.Attachment, findings.ToImmutable()));
        }
        return repairs.ToImmutable();
    }

    /// <summary>The pod's ingress limit, which is enforced on the egress of the host end.</summary>
    private static TokenBucket BucketOf(RateLimit limit) => new(limit.BitsPerSecond / 8, limit.BurstBits / 8);

    private IReadOnlyList<int> FindWrongRateLimits(ImmutableArray<HostLinkRequest> desired)
    {
        var limits = desired.Where(w => w.Ingress is not null).DistinctBy(w => w.IfIndex).ToDictionary(w => w.IfIndex, w => BucketOf(w.Ingress!));
        return limits.Count == 0 ? [] : host.FindWrongRateLimits(limits);
    }

    private bool NeedsIngressDrop(HostLinkRequest request) => request.IsUserspace ?? isUserspace;

    private void RepairLink(HostLinkRequest request, Link link, ImmutableArray<string>.Builder findings)
    {
        var alias = request.IsRepresentor ? LinkAlias.OfRepresentor(request.Attachment) : LinkAlias.Of(request.Attachment);
        if (link.Name != request.Name.Value)
        {
            findings.Add($"it was called {link.Name}");
            // Before Linux 6.2, a device must be down to be renamed.
            host.ChangeLink(link.Index, new LinkChange { Up = false });
            host.ChangeLink(link.Index, new LinkChange { Name = request.Name.Value });
        }
        if (link.Alias != alias)
            findings.Add(link.Alias.Length == 0 ? "it had no alias" : $"its alias was {link.Alias}");
        var mac = request.Mac?.ToPhysical() ?? link.Mac;
        if (!mac.Equals(link.Mac))
            findings.Add($"its MAC was {MacAddress.From(link.Mac)}");
        if (link.MtuBytes != request.MtuBytes)
            findings.Add($"its MTU was {link.MtuBytes}");
        if (findings.Count > 0)
            host.ChangeLink(link.Index, new LinkChange { Alias = alias, Mac = mac, MtuBytes = request.MtuBytes });
        if (!link.IsUp)
            findings.Add("it was down");
        if (findings.Count > 0)
            host.ChangeLink(link.Index, new LinkChange { Up = true });
    }
}
