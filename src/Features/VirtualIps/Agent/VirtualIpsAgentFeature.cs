using Fabric.Agent.Base;
using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Pipeline;
using Fabric.Linux.Route;
using Fabric.Messages;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.VirtualIps.Agent;

/// <summary>Virtual IPs for LoadBalancer Services and egress. The leader allocates each from a pool and assigns it to a node, which announces it.</summary>
public sealed class VirtualIpsAgentFeature : AgentFeature
{
    public override IEnumerable<OptionSpec> Options => VirtualIpOptions.Specs;

    public override Reservations Reservations => new Reservations("VirtualIps").PacketMarkBits(ManagedAddress.PacketMark);

    public static IContribution[] ForAgent() => [.. VirtualIpsFeature.ForJournals(), new VirtualIpsAgentFeature()];

    public override NodeOptions ReadOptions(NodeOptions options, OptionValues values) => options.With(new VirtualIpOptions(values.IsOn("ignore-exclude-lb")));

    public override void AddServices(IServiceCollection services, NodeOptions options)
    {
        services.AddVirtualIps();
        if (options.Kubernetes is not null)
            services.AddAddressEvents();
    }

    public override void AddHostServices(IServiceCollection services, NodeOptions options) => services
        .AddSingleton<IVirtualIpDriver>(VirtualIpParts.OpenDriver)
        .AddLanProbes()
        .AddInterfacePublisher((s, changed) => s.GetRequiredService<HostNetworkWatch>().Changed += changed);

    public override HostCleanup CleanupOf(RawOptions options) => new()
    {
        Tables = ["inet fabric-addresses", VirtualIpProxies.Table],
        LinkGroups = [VirtualIpDevices.LinkGroup],
        RemoveRoutes = RemoveAddresses,
    };

    private static List<string> RemoveAddresses(RouteNetlink host)
    {
        var deleted = host.ListAddresses().Where(ManagedAddress.IsVirtualIp).Where(host.DeleteAddress);
        var report = deleted.Select(gone => $"address {gone.Address} removed").ToList();
        foreach (var proxy in VirtualIpProxies.List(host))
        {
            host.DeleteProxy(proxy);
            report.Add($"proxy neighbor {proxy.Address} removed");
        }
        return report;
    }
}
