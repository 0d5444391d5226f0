using System.Collections.Concurrent;
using Fabric.Actors;
using Fabric.Agent.Endpoints;
using Fabric.Policy.Agent;
using Fabric.Services.Agent;
using Fabric.VirtualIps.Agent;
using Fabric.WhatIf.Agent;

namespace Fabric.Node.Tests;

/// <summary>The sample node behind a real admin socket in a directory of its own.</summary>
public sealed class RunningAdmin : IAsyncDisposable, IAdminObserver
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("fab-t");
    private readonly AdminServer _server;
    private bool _disposed;

    private RunningAdmin(INodeJournal? journal, bool tellsJournal)
    {
        Journal = journal ?? SqliteNodeJournal.Open(JournalPath);
        Node = new SampleNode(Journal);
        Loop = new EventLoop("fab-t loop", Unhandled.Enqueue);
        var time = TimeProvider.System;
        Reader = new NodeReader(Loop, Node, tellsJournal ? JournalPath : "/var/lib/fabric/journal.db", time);
        _server = new AdminServer(
        [
            new StateRoutes(Reader, Journal), new JournalRoutes(Reader, Journal, null, time), new OperationRoutes(Loop, Reader, Node, null, time),
            new AddressRoutes(Reader, () => (SampleNode.Addresses, new(7, SampleNode.Places))),
            new PolicyRoutes(Loop, Reader), new WhatIfRoutes(time, new SampleTrials()), new ServiceRoutes(Reader, time),
        ], Reader, this);
    }

    public ConcurrentQueue<Exception> Unhandled { get; } = [];

    public ConcurrentQueue<Exception> Failures { get; } = [];

    public INodeJournal Journal { get; }

    public SampleNode Node { get; }

    public EventLoop Loop { get; }

    public NodeReader Reader { get; }

    public string SocketPath => Path.Combine(_directory.FullName, "admin.sock");

    public string JournalPath => Path.Combine(_directory.FullName, "journal.db");

    /// <param name="tellsJournal">Whether the status names the journal's real path. Otherwise it is the same in each run.</param>
    public static async Task<RunningAdmin> StartAsync(INodeJournal? journal = null, bool tellsJournal = false)
    {
        var admin = new RunningAdmin(journal, tellsJournal);
        await admin.Node.LiveAsync();
        await admin._server.StartAsync(admin.SocketPath, CancellationToken.None);
        return admin;
    }

    public void RequestFailed(string path, Exception failure) => Failures.Enqueue(failure);

    public async ValueTask DisposeAsync()
    {
        if (_disposed)
            return;
        _disposed = true;
        await _server.DisposeAsync();
        await Loop.DisposeAsync();
        await Journal.DisposeAsync();
        _directory.Delete(recursive: true);
    }
}
