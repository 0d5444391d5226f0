using Fabric.Agent.Base;
using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Datapath;
using Fabric.Kubernetes;
using Fabric.Node.Compatibility.Flannel;
using Fabric.Node.Compatibility.KVSwitch;
using Fabric.Node.Services;

namespace Fabric.Node.Agent;

/// <summary>The options with which the agent starts: those given, and those that come from the cluster.</summary>
internal static class StartOptions
{
    /// <param name="errors">Gets a sentence for each mistake. The answer is null then.</param>
    /// <exception cref="AgentException">The Kubernetes API does not answer, and without it the agent would begin with settings that are not the cluster's.</exception>
    public static async Task<NodeOptions?> ReadAsync(
        RawOptions raw, ICollection<string> errors, string hostName, Action<string> report, TimeProvider time, CancellationToken cancellationToken)
    {
        var servers = new KnownApiServers(Path.Combine(raw.Text("state-dir")!, StateDirectory.JournalName), time);
        var options = await ReadAsync(raw, servers, errors, hostName, report, time, cancellationToken);
        if (options is { HasFlannelPeers: true })
            FlannelPeers.RefuseLeftovers();
        return options is null ? null : options with
        {
            Kubernetes = options.Kubernetes is { } place ? servers.Behind(place) : null,
            ClusterStore = options.ClusterStore is ClusterStoreUri.Kubernetes store
                ? new ClusterStoreUri.Kubernetes(servers.Behind(store.Place)) : options.ClusterStore,
        };
    }

    private static async Task<NodeOptions?> ReadAsync(RawOptions raw, KnownApiServers servers, ICollection<string> errors, string hostName,
        Action<string> report, TimeProvider time, CancellationToken cancellationToken)
    {
        var (detects, followsVSwitch) = (DetectedOptions.WantedBy(raw).Any(), raw.Text("k-vswitch-peers") == "on");
        using var api = (detects || followsVSwitch) && NodeOptionsCheck.KubernetesOf(raw) is { } place ? Open(servers.Behind(place), time) : null;
        var fault = detects && api is not null ? await new DetectedOptions(raw, report).ApplyAsync(api, time, cancellationToken) : null;
        if (DetectedOptions.WantedBy(raw).ToList() is { Count: > 0 } undetected)
        {
            if (fault is not null)
                throw new AgentException($"the first start needs the Kubernetes API to detect {string.Join(", ", undetected)}: {fault}");
            var reason = api is null ? "that needs the Kubernetes API (--kubernetes)" : "the cluster does not publish it";
            undetected.ForEach(name => errors.Add($"{raw.Source(name)} is auto, but {reason}: set it to {ClusterCidrDetector.ValueFor(name)}"));
            return null;
        }
        if (api is null || !followsVSwitch)
            return new NodeOptionsCheck(raw, errors).Run(hostName);
        var reader = new VSwitchSettingsReader(api, raw.Text("state-dir")!, report);
        var settings = await reader.ReadAsync(cancellationToken);
        // An agent that ran here before began without them, and a restart must not need the API.
        if (settings is null && VSwitchSettings.CanAddTo(raw) && !StateDirectory.IsInUse(raw.Text("state-dir")!))
        {
            throw new AgentException("the first start needs k-vswitch's settings from the Kubernetes API, because --cluster-cidr, --service-cidr "
                + "and --overlay are not all set");
        }
        foreach (var option in VSwitchSettings.AddTo(raw, settings ?? [], errors))
            report($"{option} is {raw.Text(option)}, from {raw.Source(option)}: set the option before k-vswitch's objects are deleted");
        var options = new NodeOptionsCheck(raw, errors).Run(hostName);
        if (options is not null && settings is { } known)
            reader.Remember(known);
        return options;
    }

    private static KubernetesApi Open(KubernetesPlace place, TimeProvider time)
    {
        try
        {
            return KubernetesApi.Open(place, time, Random.Shared.NextDouble);
        }
        catch (KubernetesException e)
        {
            throw new AgentException($"--kubernetes {place}: {e.Message}", e);
        }
    }
}
