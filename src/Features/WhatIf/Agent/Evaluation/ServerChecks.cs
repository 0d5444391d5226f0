using System.Collections.Immutable;
using Fabric.Diagnosis;
using Fabric.Messages;

namespace Fabric.WhatIf.Agent;

/// <summary>Checks what no rule decides about a connection that reaches its server: whether that listens, and whether the client still finds it.</summary>
internal sealed class ServerChecks(Stages stages, PodForecast forecast, ImmutableArray<Request> requests)
{
    /// <summary>The ports at which workloads have got connections, except those that have refused some and never answered.</summary>
    private readonly HashSet<(string Workload, byte Protocol, ushort Port)> _served =
    [
        .. from request in requests
           where request.Server.Pod is not null
           group request.Recorded.Answered by (request.Server.Name, request.Flow.Protocol, request.Flow.Port) into port
           where port.Max() != false
           select port.Key,
    ];

    private readonly ILookup<string?, Service> _headless = stages.Now.Objects.Services.Values.Where(s => s.IsHeadless).ToLookup(s => s.Id.Namespace);

    /// <param name="before">The request's legs as they are now.</param>
    public Failure? Check(Request request, Leg leg, List<Leg> before) => FindLostHostPort(request, leg, before[0]) ?? FindMissingListener(request, leg, before);

    /// <summary>Whether a Service already forwards to a port that the pod has not served, and that is not among those it declares.</summary>
    public bool MayFailAlready(Request request, Leg now) => request.Frontend is not null && now.Server?.Pod is { Ports.IsEmpty: false } pod
        && !pod.Declares(request.Flow.Protocol, now.Port) && !_served.Contains((pod.Workload, request.Flow.Protocol, now.Port));

    /// <summary>A client that connects to a pod or an external address directly may have found it by the name of a headless or ExternalName Service.</summary>
    /// <param name="server">The server's pod of today; null if it is not a pod.</param>
    public (Failure Failure, ObjectId Service)? FindLostName(ClusterState state, Request request, Pod? server)
    {
        if (request.Frontend is not null || request.Client.Pod is null || request.Flow.Network is not null)
            return null;
        var named = request.Domains.Select(ServiceDomain.Parse).OfType<ObjectId>().Select(stages.Now.Objects.Services.GetValueOrDefault).OfType<Service>()
            .ToArray();
        var isKnown = named.Length > 0 || !request.Domains.IsEmpty || request.WasDnsRecorded;
        foreach (var service in isKnown || server is null ? named : _headless[server.Namespace].Where(candidate => candidate.Selects(server)))
        {
            var next = state.Objects.Services.GetValueOrDefault(service.Id);
            var successor = server is null ? null : state.VersionOf(server);
            var isServed = isKnown || service.Ports.IsEmpty || service.FindPort(request.Flow.Protocol, request.Flow.Port) is not null;
            if (next is not null && isServed && server is not null && service.Selects(server) && IsDown(state, request, server))
                return (new Failure(Cause.NoEndpoint, $"the pod can't be reached through the headless {service.Id}"), service.Id);
            if (next is not null && (successor is null || !service.Selects(server!) || next.Selects(successor)))
                continue;
            var problem = next is null ? "is deleted" : "no longer selects the pod";
            var reason = isKnown ? $"the client resolves the name of {service.Id}, which {problem}"
                : $"the client may find the pod through the headless {service.Id}, which {problem}";
            var remedy = $"keep the Service and its endpoints{(isKnown ? "" : "; --dns-records on records which names clients use")}";
            return (new Failure(Cause.Lookup, reason, remedy) { IsCertain = isKnown, ServiceFields = ["selector"] }, service.Id);
        }
        return null;
    }

    private static Failure? FindLostHostPort(Request request, Leg leg, Leg before) =>
        request is { Frontend: null, Flow.Service.Port: var port } && before.Server?.Pod?.HostPorts.Contains(port) == true
        && leg.Server?.Pod is { } pod && !pod.HostPorts.Contains(port)
            ? new Failure(Cause.NoListener, $"the new pods of {pod.Workload} have no host port {port}", "keep the hostPort until its clients have moved")
            : null;

    /// <summary>Declaring a container port is optional, so the declarations count only if they have been accurate so far.</summary>
    private Failure? FindMissingListener(Request request, Leg leg, List<Leg> before)
    {
        var protocol = request.Flow.Protocol;
        if (leg.Server?.Pod is not { Origin: not PodOrigin.Unknown } pod || leg.Port == 0 || pod.Declares(protocol, leg.Port))
            return null;
        var same = before.Find(old => old.Port == leg.Port && IsSameWorkload(old, pod));
        var isUndeclared = same?.Server!.Value.Pod!.Declares(protocol, leg.Port) == true && !pod.Ports.IsEmpty;
        if (!isUndeclared && (same is not null || _served.Contains((pod.Workload, protocol, leg.Port))))
            return null;
        var port = new PortRange(protocol, leg.Port);
        if (request.Frontend is null)
        {
            return new Failure(Cause.NoListener, $"the new pods of {pod.Workload} declare {ServiceChecks.DescribePorts(pod)}, and no longer {port}",
                "check that the client learns the new port") { IsCertain = false };
        }
        // Pods that only stop declaring a port usually go on serving it.
        if (isUndeclared && !pod.Ports.Select(declared => declared.Port).Except(same!.Server!.Value.Pod!.Ports.Select(declared => declared.Port)).Any())
        {
            return new Failure(Cause.NoListener, $"it forwards to {port} of {pod.Workload}, whose new pods no longer declare that port",
                $"declare {port} if the pods still listen there") { IsCertain = false, ServiceFields = ["ports"] };
        }
        var isAccurate = !pod.Ports.IsEmpty && before.Exists(old => old.Server?.Pod?.Declares(protocol, old.Port) == true);
        var isNewEndpoint = !before.Exists(old => IsSameWorkload(old, pod));
        var reason = isAccurate ? $"it forwards to {port} of {pod.Workload}, whose pods declare only {ServiceChecks.DescribePorts(pod)}"
            : $"it forwards to {port} of {pod.Workload}, whose pods neither declare that port nor have served it";
        var remedy = isNewEndpoint ? $"select only the pods that serve it, or declare {port} in those of {pod.Workload} if they listen there"
            : $"name the container's port and use that name as targetPort, or declare {port} if the pods listen there";
        // fabric why blames the Service if the port has never worked, and the pod's TCP sockets show another.
        var isWrongPort = same is null && !isNewEndpoint && !pod.Ports.IsEmpty && protocol == PortRange.Tcp;
        return new Failure(isWrongPort ? Cause.WrongPort : Cause.NoListener, reason, remedy)
            { IsCertain = isAccurate, ServiceFields = ["ports", "selector", "clusterIP"] };
    }

    /// <summary>Whether no pod of the server's workload runs at this stage, while the client does.</summary>
    private bool IsDown(ClusterState state, Request request, Pod server) =>
        state == stages.Rollout && forecast.HasDowntime(server) && request.Client.Pod?.Workload != server.Workload;

    /// <summary>Whether a leg of today leads to a pod's workload, which may have another name by then.</summary>
    private bool IsSameWorkload(Leg before, Pod pod) =>
        before.Server?.Pod is { } former && (former.Workload == pod.Workload || stages.After.VersionOf(former)?.Workload == pod.Workload);
}
