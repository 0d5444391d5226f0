using System.Collections.Immutable;
using System.CommandLine;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;
using Fabric.Messages;

namespace Fabric.CommandLine.Commands;

/// <summary>Looks up names where a command reads its history: in the journals of <c>--journal</c>, or else on the agents.</summary>
public static class NameLookups
{
    /// <summary>A command queries each pod separately, and a CronJob can have had thousands.</summary>
    private const int MaxPods = 100;

    /// <param name="since">Null for an hour before the end.</param>
    /// <param name="until">Null for now, or the end of the journals.</param>
    public static async Task<INameLookup> OpenLookupAsync(
        this HistoryOptions history, ParseResult parsed, EventBound? since, EventBound? until, CancellationToken cancellationToken)
    {
        var (first, last) = (await TimeOfAsync(since), await TimeOfAsync(until));
        if (last < first)
            (first, last) = (last, first);
        return await InstalledFeatures.Of<INameResolver>().Single().OpenAsync(parsed.GetValue<string>("--admin-socket")!,
            history.GetExplicitPaths(parsed), mayBeLive: parsed.GetValue(history.Journals) is not [_, ..], first, last, cancellationToken);

        async Task<DateTimeOffset?> TimeOfAsync(EventBound? bound)
        {
            if (bound?.Ordering is null)
                return bound?.Time;
            await using var journals = await JournalSet.OpenAsync(await history.FindAsync(parsed, cancellationToken), cancellationToken);
            journals.RequireCommonTime(bound);
            return (await journals.Histories[0].FindMomentAsync(bound, cancellationToken)).Time;
        }
    }

    /// <summary>Finds the pods that a pod's name, a workload, a Service or an address refers to, with their nodes.</summary>
    /// <exception cref="CommandException">There are none. <see cref="CommandException.IsNotFound"/> is then set.</exception>
    public static async Task<ImmutableArray<NamedInstance>> FindPodsAsync(this INameLookup lookup, EndpointName name)
    {
        var found = name switch
        {
            { Namespace: EndpointName.AnyNamespace, Kind: EndpointKind.Service } =>
                throw new CommandException(ExitCode.Usage, $"svc/{name.Name} can't be looked up in all namespaces: use -n instead of -A"),
            { Namespace: EndpointName.AnyNamespace, Address: null } =>
                (await lookup.ListPodsAsync(name.Namespace)).Where(pod => name.IsPod(pod.Pod) || name.HasPod(pod.Pod)),
            { Kind: EndpointKind.Service } => await lookup.ListEndpointsAsync(name),
            _ => (await lookup.ResolveAsync(name)).Instances,
        };
        return Limit(found) is [_, ..] pods ? pods
            : throw new CommandException(ExitCode.Failure, $"{name} has no pod on the pod network: check the name and the time") { IsNotFound = true };
    }

    /// <summary>Keeps each pod once, and says so if there are too many.</summary>
    public static ImmutableArray<NamedInstance> Limit(IEnumerable<NamedInstance> instances)
    {
        var pods = instances.Where(instance => instance.Pod is not null).DistinctBy(pod => (pod.Node, pod.Pod)).ToList();
        if (pods.Count > MaxPods)
            ProgressLine.WriteMessage($"fabric: showing the newest {MaxPods} of {pods.Count} pods; name a pod or a shorter time range for others");
        return [.. pods.Take(MaxPods)];
    }
}
