using Fabric.Agent.Base;
using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.Datapath;

namespace Fabric.Compatibility.Agent;

/// <summary>While nodes still run k-vswitch, its settings fill the options that are not set.</summary>
internal sealed class VSwitchStartStep : IStartStep
{
    public bool UsesApi(RawOptions raw) => raw.Text("k-vswitch-peers") == "on";

    public async Task<Action<NodeOptions>?> ResolveOptionsAsync(StartContext start, CancellationToken cancellationToken)
    {
        var (raw, api, errors, report) = start;
        if (api is null || !UsesApi(raw))
            return null;
        var reader = new VSwitchSettingsReader(api, raw.Text("state-dir")!, report);
        var settings = await reader.ReadAsync(cancellationToken);
        // If an agent has run here before, it started without these settings, and a restart must not depend on the API server.
        if (settings is null && VSwitchSettings.HasUnsetOptions(raw) && !StateDirectory.IsInitialized(raw.Text("state-dir")!))
        {
            throw new AgentException("the first start needs k-vswitch's settings from the Kubernetes API, because --cluster-cidr, --service-cidr "
                + "and --overlay are not all set");
        }
        foreach (var option in VSwitchSettings.ApplyTo(raw, settings ?? [], errors))
            report($"{option} is {raw.Text(option)}, from {raw.Source(option)}: set the option before k-vswitch's objects are deleted");
        return settings is { } loaded ? _ => reader.SaveToCache(loaded) : null;
    }
}
