using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.Messages;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Bgp.Agent;

/// <summary>Adds BGP to the agent. It is also needed with BGP off, to withdraw the routes that a previous agent advertised.</summary>
public sealed class BgpAgentFeature : AgentFeature
{
    public override IEnumerable<OptionSpec> Options => BgpOptions.Specs;

    public static IContribution[] ForAgent() => [.. BgpFeature.ForJournals(), new BgpAgentFeature()];

    public override NodeOptions ReadOptions(NodeOptions options, OptionValues values) => options.With(BgpOptions.Read(values));

    public override void CheckOptions(NodeOptions options, OptionValues values)
    {
        if (options.Bgp.Speaker != BgpSpeakerKind.Off)
            values.FailWithoutKubernetes(options, "bgp", "BGPAdvertisements need the Kubernetes API");
    }

    public override void AddHostServices(IServiceCollection services, NodeOptions options) => services.AddBgp(options.Bgp);

    /// <summary>On uninstall, removes FRR's sockets, and its configuration with the peers' passwords.</summary>
    public override HostCleanup CleanupOf(RawOptions options) => new()
    {
        RemoveFiles = () => FrrFiles.Remove(options.Text("bgp-dir")!),
        Folders = [options.Text("bgp-dir")!],
    };
}
