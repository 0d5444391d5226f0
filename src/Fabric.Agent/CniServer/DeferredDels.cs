using Fabric.Agent.Base;
using Fabric.Agent.CniSpec;
using Fabric.Datapath.Drivers;
using Fabric.Messages;
using Fabric.Messages.Cni;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.CniServer;

/// <summary>Carries out the DELs that the CNI binary has stored while no agent answered, through the handler of all other DELs.</summary>
/// <remarks>
/// The binary may store a DEL just after this agent has started, so every ADD reads the directory too. A runtime sends a container's next ADD only after
/// its DEL has returned, and the file is complete by then. So no lock is needed. Lives on the event loop.
/// </remarks>
internal sealed class DeferredDels(
    string directory, CniHandler handle, Func<CorrelationId> newCorrelation, IEnumerable<ConfigurationReader> readers,
    TimeProvider time, ILogger<DeferredDels> log) : IAgentPart
{
    /// <summary>How often the directory is read without an ADD, and failed DELs are repeated.</summary>
    internal static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(10);

    private readonly SortedDictionary<ContainerId, ContainerDels> _pending = [];

    /// <summary>The files that were read, and have not been deleted yet.</summary>
    private readonly HashSet<string> _known = [];

    /// <summary>Those of them that only need to be deleted.</summary>
    private readonly HashSet<string> _obsolete = [];

    private readonly HashSet<string> _reportedPaths = [];

    /// <summary>Null until the node has recovered.</summary>
    private CancellationToken? _running;

    /// <summary>Whether a stored DEL is about to detach this attachment.</summary>
    public bool IsPending(PortEvent.AttachmentRequested attached) =>
        _pending.TryGetValue(attached.Attachment.Container, out var container)
        && container.Dels.Exists(del => del.Request.Attachment == PodInterfaces.PrimaryOf(attached));

    public Task LoadAsync(CancellationToken cancellationToken)
    {
        ReadNewFiles();
        return Task.CompletedTask;
    }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        _running = cancellationToken;
        while (true)
        {
            ReadNewFiles();
            await CarryOutAsync([.. _pending.Values], cancellationToken);
            foreach (var path in _obsolete.ToArray())
                await DeleteAsync(path);
            await Task.Delay(PollInterval, time, cancellationToken);
        }
    }

    /// <summary>Answers a runtime's call. An ADD waits for the stored DELs, because it may need their addresses, host ports or interface names.</summary>
    public async Task<CniResultFrame> HandleAsync(CniRequest request, Sandbox? sandbox, ICniExecutor? executor, CancellationToken cancellationToken)
    {
        if (request.Command == CniCommand.Add && await FinishBeforeAddAsync(request.Attachment!.Value.Container) is { } reason)
            return CniReply.Failed(CniErrors.TryAgainLater(reason, request.Correlation), request.Configuration.CniVersion);
        return await handle(request, sandbox, executor, cancellationToken);
    }

    /// <returns>Why the ADD can't be served yet, or null.</returns>
    private async Task<string?> FinishBeforeAddAsync(ContainerId id)
    {
        ReadNewFiles();
        if (_pending.Count == 0)
            return null;
        if (_running is not { } running)
            return "the agent is starting";
        // A DEL that has failed delays only its own container.
        await CarryOutAsync([.. _pending.Values.Where(container => container.Fault is null || container.Id == id)], running);
        return _pending.TryGetValue(id, out var own) ? $"an earlier DEL of container {id} has not finished ({own.Fault})" : null;
    }

    private void ReadNewFiles()
    {
        string[] paths = [];
        Try(directory, () => paths = DeferredDelFiles.List(directory));
        foreach (var path in paths.Where(path => !_known.Contains(path)))
            Try(path, () => Enqueue(path, DeferredDelFiles.Read(path)));
    }

    private void Enqueue(string path, DeferredDel? stored)
    {
        _known.Add(path);
        var parse = stored is null ? null : CniRequest.Parse(stored.Request, newCorrelation(), readers);
        if (parse is not CniParseResult.Parsed { Request: var request })
        {
            log.LogWarning("{Path} is discarded, because it is not a valid DEL: {Reason}",
                path, (parse as CniParseResult.Failed)?.Error.Message ?? "the file is damaged");
            _obsolete.Add(path);
            return;
        }
        var id = request.Attachment!.Value.Container;
        if (!_pending.TryGetValue(id, out var container))
            _pending[id] = container = new ContainerDels(id);
        container.Dels.Add(new StoredDel(path, request with { DeferredAt = stored!.At }));
    }

    private Task CarryOutAsync(ContainerDels[] containers, CancellationToken cancellationToken) => Task.WhenAll(containers.Select(
        container => container.Attempt.IsCompleted ? container.Attempt = CarryOutInOrderAsync(container, cancellationToken) : container.Attempt));

    /// <summary>Keeps the runtime's order, in which a chained plugin's DEL comes before that of its interface.</summary>
    private async Task CarryOutInOrderAsync(ContainerDels container, CancellationToken cancellationToken)
    {
        while (container.Dels.MinBy(del => del.Request.DeferredAt) is { } next)
        {
            if (await TryCarryOutAsync(next.Request, cancellationToken) is { } fault)
            {
                if (container.Fault != fault)
                    log.LogWarning("the deferred DEL of {Attachment} failed, and will be repeated: {Reason}", next.Request.Attachment, fault);
                container.Fault = fault;
                return;
            }
            _obsolete.Add(next.Path);
            await DeleteAsync(next.Path);
            container.Dels.Remove(next);
        }
        _pending.Remove(container.Id);
    }

    /// <returns>Why the DEL failed, or null.</returns>
    private async Task<string?> TryCarryOutAsync(CniRequest request, CancellationToken cancellationToken)
    {
        try
        {
            var (code, message) = CniErrorReader.Read(await handle(request, null, null, cancellationToken));
            if (code != 0)
                return message;
            log.LogInformation("the deferred DEL of {Attachment} was carried out ({Correlation})", request.Attachment, request.Correlation);
            return null;
        }
        catch (Exception e) when (!cancellationToken.IsCancellationRequested)
        {
            // As with a runtime's call, a failure costs only this DEL.
            return e.Message;
        }
    }

    /// <summary>A file that can't be deleted stays known, so that its DEL is not carried out again.</summary>
    private async Task DeleteAsync(string path)
    {
        try
        {
            await Task.Run(() => File.Delete(path));
            _known.Remove(path);
            _obsolete.Remove(path);
            _reportedPaths.Remove(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            Report(path, e);
        }
    }

    private void Try(string path, Action read)
    {
        try
        {
            read();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            Report(path, e);
        }
    }

    private void Report(string path, Exception failure)
    {
        if (_reportedPaths.Add(path))
            log.LogWarning("{Path} can't be read or deleted; trying again: {Reason}", path, failure.Message);
    }

    private sealed record StoredDel(string Path, CniRequest Request);

    private sealed class ContainerDels(ContainerId id)
    {
        public ContainerId Id => id;

        public List<StoredDel> Dels { get; } = [];

        public Task Attempt { get; set; } = Task.CompletedTask;

        /// <summary>Why the last attempt failed; null before the first one has ended.</summary>
        public string? Fault { get; set; }
    }
}
