using Fabric.CommandLine;
using Fabric.CommandLine.Sources;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.FlowRecords;

/// <summary>The journals and support bundles that <c>--journal</c> names, with the flow records beside them.</summary>
public sealed class OfflineTraffic : IDisposable
{
    private readonly Lazy<DirectoryInfo> _unpacked = new(() => Directory.CreateTempSubdirectory("fabric-observe-"));
    private readonly List<(NodeName Node, string Journal)> _nodes = [];

    public IReadOnlyList<(NodeName Node, string Journal)> Nodes => _nodes;

    public IEnumerable<string> Journals => _nodes.Select(node => node.Journal);

    /// <exception cref="HistoryException">A file is missing, or neither a journal nor a support bundle.</exception>
    /// <exception cref="CommandException">Two journals belong to the same node.</exception>
    public async Task OpenAsync(string[] paths, CancellationToken cancellationToken)
    {
        foreach (var (index, path) in paths.Index())
        {
            if (Path.GetFileName(path) == TrafficFile.Name)
                throw new CommandException(ExitCode.Usage, $"{path} can't be read without its journal: specify the journal in the same directory instead");
            foreach (var journal in BundleFormat.IsSupportBundle(path)
                ? await SupportBundle.UnpackJournalsAsync(path, Path.Combine(_unpacked.Value.FullName, $"{index}"), cancellationToken) : [path])
            {
                await using var history = await NodeHistory.OpenAsync(journal, cancellationToken);
                var node = (await history.StateAtAsync(at: null, cancellationToken)).State.Agent?.Node ?? throw new HistoryException($"{path} names no node");
                _nodes.Add(_nodes.Exists(other => other.Node == node)
                    ? throw new CommandException(ExitCode.Usage, $"{path} has a second journal of {node}: give one for each node") : (node, journal));
            }
        }
    }

    /// <exception cref="CommandException">No node has records that can be read.</exception>
    internal ClusterTraffic Read(NodeName? onlyNode, TrafficQuery query, CancellationToken cancellationToken)
    {
        var nodes = _nodes.FindAll(node => onlyNode is null || node.Node == onlyNode);
        var traffic = ClusterTraffic.Read(nodes, query, cancellationToken);
        var missing = traffic.Unresponsive.AddRange(nodes.Where(node => !File.Exists(TrafficFile.PathForJournal(node.Journal)))
            .Select(node => new UnresponsiveNode(node.Node, $"there is no {TrafficFile.Name} beside its journal")));
        return traffic.RespondingNodes > 0 ? traffic with { Unresponsive = missing }
            : throw new CommandException(ExitCode.Failure, missing is [var first, ..] ? $"no flow records of node {first.Node}: {first.Error}"
                : $"none of the journals belongs to node {onlyNode}");
    }

    public void Dispose()
    {
        if (_unpacked.IsValueCreated)
            _unpacked.Value.Delete(recursive: true);
    }
}
