using System.Collections.Immutable;
using Microsoft.AspNetCore.Http;

namespace Fabric.Agent.Endpoints;

/// <summary>Contributes admin routes. Register it even if its feature is off, so that it can report that and forward requests to other nodes.</summary>
public interface IAdminRoutes
{
    IEnumerable<AdminRoute> Routes { get; }
}

/// <summary>Serves the admin routes that change nothing to clients outside the node.</summary>
public interface IReadOnlyListener
{
    /// <summary>Called once, when the routes exist.</summary>
    void Serve(RequestDelegate handler);
}

/// <summary>A path of the admin socket. Other agents may request every GET route.</summary>
/// <param name="Handle">Runs off the event loop, and throws an <see cref="AdminException"/> to refuse the request.</param>
/// <param name="Parameters">The query parameters that the route accepts.</param>
public sealed record AdminRoute(string Path, Func<AdminRequest, Task> Handle, params ImmutableArray<string> Parameters)
{
    public const string JsonLines = "application/x-ndjson";

    public string Method { get; init; } = HttpMethods.Get;

    public string ContentType { get; init; } = "application/json";

    /// <summary>Whether it changes nothing, although its method is not GET.</summary>
    public bool IsDryRun { get; init; }

    /// <summary>Whether it sends packets in a pod's name. Other agents may request it, and clients with read-only access may not.</summary>
    public bool SendsTraffic { get; init; }

    /// <summary>Whether the handler rejects unknown parameters itself.</summary>
    public bool ChecksParameters { get; init; }

    /// <summary>Whether other agents keep the request open indefinitely.</summary>
    public bool IsSubscription { get; init; }

    /// <summary>Selects the requests that this route handles instead of another route with the same path.</summary>
    public Predicate<AdminRequest>? When { get; init; }
}
