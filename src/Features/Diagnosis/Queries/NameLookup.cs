using System.Collections.Immutable;
using Fabric.CommandLine;
using Fabric.CommandLine.Sources;
using Fabric.History;

namespace Fabric.Diagnosis;

/// <summary>Lets all commands resolve names as <c>fabric why</c> does.</summary>
internal sealed class NameLookupSource : INameResolver
{
    private static readonly TimeSpan s_defaultRange = TimeSpan.FromHours(1);

    public async Task<INameLookup> OpenAsync(
        string adminSocket, string[]? journals, bool mayBeLive, DateTimeOffset? since, DateTimeOffset? until, CancellationToken cancellationToken)
    {
        var session = new WhySession(adminSocket);
        try
        {
            await session.OpenAsync(journals, mayBeLive, newest => new EvidenceQuery(since ?? (until ?? newest) - s_defaultRange, until), cancellationToken);
            return new NameLookup(session);
        }
        catch
        {
            session.Dispose();
            throw;
        }
    }
}

/// <summary>Presents the results of a <see cref="NameResolver"/> without the types of a diagnosis.</summary>
internal sealed class NameLookup(WhySession session) : INameLookup
{
    private readonly NameResolver _names = new(session.Source);

    public async Task<NamedObject> ResolveAsync(EndpointName name, bool mayBeService = false, NamedObject? client = null)
    {
        var clients = (client?.Instances ?? []).Select(end => new ConnectionEnd(end.Node, end.Pod, end.Addresses, Period.Always));
        var found = await RequireAsync(mayBeService ? _names.ResolveTargetAsync(name, name.Port, [.. clients]) : _names.ResolveSourceAsync(name));
        return found.Service is { } service ? ToObject(found.Name, service) : new NamedObject(found.Name, ToInstances(found.Instances));
    }

    public async Task<ImmutableArray<NamedInstance>> ListEndpointsAsync(EndpointName service)
    {
        var found = await RequireAsync(_names.ResolveTargetAsync(service, null, []));
        if (found.Service is not { Versions: [.., var last] } timeline)
            return ToInstances(found.Instances);
        var periods = timeline.Endpoints.ToLookup(endpoint => endpoint.Address, endpoint => endpoint.Period);
        return ToInstances((await _names.ListPodsAsync(last.Service.Namespace))
            .Where(pod => pod.Addresses.SelectMany(address => periods[address]).Any(pod.Period.Overlaps)));
    }

    public async Task<ImmutableArray<NamedInstance>> ListPodsAsync(string ns) =>
        ToInstances((await _names.ListPodsAsync(ns == EndpointName.AnyNamespace ? [] : [ns])).Where(end => end.Pod is not null));

    public void Dispose() => session.Dispose();

    private static async Task<ResolvedEndpoint> RequireAsync(Task<ResolvedEndpoint> resolving)
    {
        try
        {
            return await resolving;
        }
        catch (UnknownNameException e)
        {
            throw new CommandException(ExitCode.Failure, e.Message, e) { IsNotFound = true };
        }
    }

    private static NamedObject ToObject(string name, ServiceTimeline timeline)
    {
        var (period, service) = timeline.Versions[^1];
        if (!service.Addresses.IsEmpty)
        {
            return new NamedObject(name, [new NamedInstance(null, null, [.. service.Addresses.Select(frontend => frontend.Address)], period.IsOpen)])
            {
                Ports = [.. service.Ports.Select(port => ((PacketProtocol)port.Protocol, port.Port))],
            };
        }
        // The clients of a headless Service connect to its endpoints, at any port.
        var ready = timeline.Endpoints.Where(endpoint => endpoint is { Period.IsOpen: true, State: EndpointState.Ready });
        return new NamedObject(name, [.. ready.Select(endpoint => new NamedInstance(null, null, [endpoint.Address], IsCurrent: true))]);
    }

    private ImmutableArray<NamedInstance> ToInstances(IEnumerable<ConnectionEnd> ends) =>
    [
        .. ends.OrderByDescending(end => end.Period.To).ThenBy(end => end.Pod, StringComparer.Ordinal).Select(end =>
            new NamedInstance(end.Node, end.Pod, end.Addresses, end.Period.IsOpen)
            {
                HostSources = end.IsHost ? [.. NodeEnds.SourcesTowardsPods(session.Source, end.Node)] : [],
            }),
    ];
}
