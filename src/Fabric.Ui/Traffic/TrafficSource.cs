using Fabric.Actors;
using Fabric.Cli;
using Fabric.History;
using Fabric.Messages;
using Fabric.Ui.Journals;

namespace Fabric.Ui.Traffic;

/// <summary>The flow records: from the agents, or from the files beside the journals. Any thread.</summary>
internal sealed class TrafficSource(JournalSource journals)
{
    /// <summary>How often views of the present read the records again.</summary>
    public static TimeSpan RefreshEvery { get; } = TimeSpan.FromSeconds(10);

    /// <param name="at">The end of the time range; null for the newest records.</param>
    public Task<ClusterTraffic> BeforeAsync(DateTimeOffset? at, TimeSpan length, TrafficFilter filter, CancellationToken cancellationToken) =>
        ReadAsync(new TrafficQuery((at ?? End()) - length, at, filter), cancellationToken);

    /// <summary>Nodes without records are named in the result; they are no error.</summary>
    public async Task<ClusterTraffic> ReadAsync(TrafficQuery query, CancellationToken cancellationToken)
    {
        if (journals.AdminSocket is not { } socket)
            return await Task.Run(() => ReadFiles(query, cancellationToken), cancellationToken);
        try
        {
            using var agent = new AgentClient(socket);
            return await ClusterTraffic.AskAsync(agent, null, query, cancellationToken);
        }
        catch (CommandException e)
        {
            return ClusterTraffic.Of([], [new SilentNode(journals.Nodes[0].Node, e.Message)], query.Filter);
        }
    }

    private DateTimeOffset End() => journals.IsLive ? DateTimeOffset.UtcNow : journals.Nodes.Max(n => n.History.Horizon.LastTime!.Value);

    private ClusterTraffic ReadFiles(TrafficQuery query, CancellationToken cancellationToken)
    {
        var (answers, silent) = (new List<TrafficAnswer>(), new List<SilentNode>());
        // Journals that were copied into one folder can't tell whose file is beside them.
        foreach (var beside in journals.Nodes.GroupBy(n => TrafficFile.Beside(n.History.Path), n => n.Node).Where(g => g.Count() == 1 && File.Exists(g.Key)))
        {
            try
            {
                answers.Add(TrafficReader.Read(beside.Key, beside.First(), query, cancellationToken));
            }
            catch (JournalException e)
            {
                silent.Add(new SilentNode(beside.First(), e.Message));
            }
        }
        return ClusterTraffic.Of(answers, silent, query.Filter);
    }
}
