using System.Net;
using System.Text.Json.Serialization.Metadata;
using System.Threading.RateLimiting;
using Fabric.Archive;
using Fabric.Messages;
using Microsoft.AspNetCore.Http;

namespace Fabric.HistoryServer;

internal enum ArchiveCaller
{
    Agent,
    ClusterViewer,

    /// <summary>The query of a namespace-scoped user. It must not see storage errors, because they may name other namespaces' keys.</summary>
    Team,
}

/// <summary>Serves <see cref="ArchiveRoutes"/> to authenticated agents, which upload and read segments (time slices of a node's history).</summary>
/// <param name="nodes">Null if any agent may upload any node's history.</param>
internal sealed class ArchiveApi(IObjectStore store, SegmentCatalog catalog, SegmentReceiver receiver, NodeIndex index, Maintenance maintenance,
    ServerHealth health, ServerMetrics metrics, RefusalLog refusals, TimeProvider time, NodeAuthorizer? nodes = null, ReadAuthorizer? readers = null)
    : IDisposable
{
    /// <summary>Bounds the memory of concurrent uploads: each takes one permit per MiB, rounded up.</summary>
    private readonly ConcurrencyLimiter _uploads = new(new ConcurrencyLimiterOptions { PermitLimit = 2 * (Segment.MaxBytes >> 20), QueueLimit = 2000 });

    /// <summary>Reads have their own limit, so that queries still run while all nodes upload a backlog.</summary>
    private readonly ConcurrencyLimiter _reads = new(new ConcurrencyLimiterOptions { PermitLimit = 8, QueueLimit = 256 });

    private readonly MemoryBudget _downloads = new(2 * (Segment.MaxBytes >> 20));
    private volatile IpAddress[] _lastUploaders = [];
    private long _lastUploadTicks;

    /// <summary>The underlay addresses of the last few nodes that have uploaded, the newest first.</summary>
    public IEnumerable<IpAddress> LastUploaders => _lastUploaders;

    /// <summary>When an agent last tried to upload.</summary>
    public DateTimeOffset LastUploadAt => new(Volatile.Read(ref _lastUploadTicks), TimeSpan.Zero);

    /// <summary>Sends an error in the format of the agents' admin API, or aborts the response if it has started.</summary>
    public static Task WriteErrorAsync(HttpContext context, ArchiveException error)
    {
        if (context.Response.HasStarted)
        {
            context.Abort();
            return Task.CompletedTask;
        }

        context.Response.StatusCode = (int)error.Status;
        return context.Response.WriteAsJsonAsync(new AdminError(error.Message, null, null, []), AdminJson.Default.AdminError, null, context.RequestAborted);
    }

    public async Task HandleAsync(HttpContext context, ArchiveCaller caller)
    {
        var (request, isUpload) = (context.Request, HttpMethods.IsPut(context.Request.Method));
        var isDispatched = false;
        try
        {
            if (isUpload && request.ContentLength is null or > Segment.MaxBytes)
                throw new ArchiveException(HttpStatusCode.RequestEntityTooLarge, $"a segment needs a Content-Length of at most {Segment.MaxBytes >> 20} MiB");
            var limiter = isUpload || request.Path == ArchiveRoutes.Position ? _uploads : _reads;
            using var lease = await limiter.AcquireAsync(isUpload ? (int)(request.ContentLength!.Value >> 20) + 1 : 1, context.RequestAborted);
            if (!lease.IsAcquired)
                throw new ArchiveException(HttpStatusCode.ServiceUnavailable, "the server is overloaded; if this persists, add replicas");
            if (caller == ArchiveCaller.Agent && readers is not null)
                await AuthorizeReadAsync(readers, request, context.RequestAborted);
            isDispatched = true;
            await DispatchAsync(context, context.RequestAborted);
        }
        catch (ArchiveException e)
        {
            if (isUpload)
                refusals.RecordUpload(context.Features.Get<SegmentId>(), context.Connection.RemoteIpAddress, e.Message);
            else if (e.Status >= HttpStatusCode.InternalServerError)
                refusals.RecordFailure(e.Message);
            var isHidden = caller == ArchiveCaller.Team && isDispatched && e.Status >= HttpStatusCode.InternalServerError;
            await WriteErrorAsync(context, isHidden ? new ArchiveException(e.Status, "the history server can't read its storage") : e);
        }
        metrics.CountRequest(isUpload, context.Response.StatusCode);
    }

    public void Dispose()
    {
        _uploads.Dispose();
        _reads.Dispose();
        _downloads.Dispose();
    }

    private static ArchiveException Invalid(HttpRequest request, string name, string expected) =>
        new(HttpStatusCode.BadRequest, $"{name} '{request.Query[name]}' must be {expected}");

    private static NodeName ParseNode(HttpRequest request) =>
        NodeName.TryParse($"{request.Query["node"]}", null, out var node) ? node : throw Invalid(request, "node", "a node's name");

    private static SegmentId ParseKey(HttpRequest request) => SegmentId.Parse($"{request.Query["key"]}") ?? throw Invalid(request, "key", "a segment's key");

    private static string? TokenOf(HttpRequest request) => $"{request.Headers.Authorization}".Split(' ', 2) is ["Bearer", { Length: > 0 } token] ? token : null;

    private static Task AuthorizeReadAsync(ReadAuthorizer readers, HttpRequest request, CancellationToken cancellationToken)
    {
        // Uploads have their own check. The list of nodes and a node's position tell an agent nothing about pods.
        if (HttpMethods.IsPut(request.Method) || request.Path.Value is ArchiveRoutes.Nodes or ArchiveRoutes.Position)
            return Task.CompletedTask;
        NodeName? owner = request.Path.Value switch
        {
            ArchiveRoutes.Segments => ParseNode(request),
            ArchiveRoutes.Segment => ParseKey(request).Node,
            _ => null,
        };
        NodeName? reader = NodeName.TryParse($"{request.Headers[ArchiveRoutes.ReaderHeader]}", null, out var node) ? node : null;
        return readers.AuthorizeAsync(reader, TokenOf(request), owner, cancellationToken);
    }

    private static string ParsePrefix(HttpRequest request) => $"{request.Query["prefix"]}" is var prefix && IndexTerms.IsValid(prefix)
        ? prefix
        : throw Invalid(request, "prefix", "pods/NAMESPACE/NAME or addresses/ADDRESS, with _ for each dot and colon");

    private static async Task<Segment> ReadSegmentAsync(HttpRequest request, CancellationToken cancellationToken)
    {
        try
        {
            var bytes = new byte[request.ContentLength!.Value];
            await request.Body.ReadExactlyAsync(bytes, cancellationToken);
            return Segment.Parse(bytes, Segment.MaxUploadedHeaderBytes);
        }
        catch (Exception e) when (e is InvalidDataException or IOException)
        {
            throw new ArchiveException(HttpStatusCode.BadRequest, $"the segment is refused: {e.Message}", e);
        }
    }

    private DateTimeOffset? ParseTime(HttpRequest request, string name)
    {
        if ($"{request.Query[name]}" is not { Length: > 0 } text)
            return null;
        return EventBound.TryParse(text, time.GetUtcNow(), out var bound) && bound.Time is { } parsed ? parsed : throw Invalid(request, name, "a time");
    }

    private Task DispatchAsync(HttpContext context, CancellationToken cancellationToken)
    {
        var (request, json) = (context.Request, ArchiveJson.Default);
        var (since, until) = (ParseTime(request, "since"), ParseTime(request, "until"));
        return (request.Method, request.Path.Value) switch
        {
            ("PUT", ArchiveRoutes.Segment) => WriteAsync(ReceiveAsync(request, cancellationToken), json.UploadReceipt),
            ("GET", ArchiveRoutes.Segment) => SendAsync(context, cancellationToken),
            ("GET", ArchiveRoutes.Position) => WriteAsync(receiver.ReadPositionAsync(ParseNode(request), cancellationToken), json.UploadPosition),
            ("GET", ArchiveRoutes.Nodes) => WriteAsync(catalog.ListNodesAsync(since, until, cancellationToken), json.NodeList),
            ("GET", ArchiveRoutes.Segments) => WriteAsync(catalog.ListAsync(ParseNode(request), since, until, cancellationToken), json.SegmentList),
            ("GET", ArchiveRoutes.Index) => WriteAsync(index.SearchAsync(ParsePrefix(request), since, until, cancellationToken), json.NodeList),
            _ => throw new ArchiveException(HttpStatusCode.NotFound, $"unknown route {request.Method} {request.Path}; server and agent versions must match"),
        };

        async Task WriteAsync<T>(Task<T> result, JsonTypeInfo<T> type) => await context.Response.WriteAsJsonAsync(await result, type, null, cancellationToken);
    }

    private async Task<UploadReceipt> ReceiveAsync(HttpRequest request, CancellationToken cancellationToken)
    {
        Volatile.Write(ref _lastUploadTicks, time.GetUtcNow().UtcTicks);
        var segment = await ReadSegmentAsync(request, cancellationToken);
        request.HttpContext.Features.Set(segment.Id);
        await (nodes?.AuthorizeAsync(segment.Id.Node, TokenOf(request), cancellationToken) ?? Task.CompletedTask);
        var node = segment.Header.Identity;
        _lastUploaders = [.. node.Addresses.Where(address => !node.PodCidrs.Any(cidr => cidr.Contains(address))).Take(1).Union(_lastUploaders).Take(3)];
        await receiver.StoreAsync(segment, cancellationToken);
        maintenance.OnSegmentStored(segment.Id);
        return new UploadReceipt(health.Faults);
    }

    private async Task SendAsync(HttpContext context, CancellationToken cancellationToken)
    {
        var id = ParseKey(context.Request);
        using var memory = _downloads.Open();
        var bytes = await store.GetAsync(id.Key, cancellationToken, memory) ?? throw new ArchiveException(HttpStatusCode.NotFound, $"{id.Key} does not exist");
        (context.Response.ContentType, context.Response.ContentLength) = ("application/octet-stream", bytes.Length);
        await context.Response.Body.WriteAsync(bytes, cancellationToken);
    }
}
