using System.Collections.Immutable;
using System.Text.Json.Serialization.Metadata;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.DomainNames;

/// <summary>The DNS answers that a node's pods have received, built from <see cref="DnsAnswersChanged"/> events.</summary>
public sealed record DnsState(ImmutableSortedDictionary<AttachmentId, PodAnswers> Pods) : IStateSlice
{
    public static DnsState Empty { get; } = new(ImmutableSortedDictionary<AttachmentId, PodAnswers>.Empty);

    (string Name, JsonTypeInfo Type)? IStateSlice.SnapshotProperty => null;

    IStateSlice IStateSlice.Apply(IEvent e) => this;

    public ImmutableArray<DnsAnswer> Find(AttachmentId attachment, IpAddress address) => Pods.GetValueOrDefault(attachment)?.Find(address) ?? [];

    public DnsState Apply(DnsAnswersChanged e) => e.Pods.Aggregate(new DnsState(Pods.RemoveRange(e.Gone)), (state, pod) => state.Apply(pod));

    public DnsState Apply(PodAnswersChanged change)
    {
        var answers = Pods.GetValueOrDefault(change.Attachment)?.ByAddress ?? ImmutableSortedDictionary<IpAddress, ImmutableArray<DnsAnswer>>.Empty;
        foreach (var key in change.Evicted.Concat(change.Forgotten))
            answers = AnswersExcept(key) is { IsEmpty: false } rest ? answers.SetItem(key.Address, rest) : answers.Remove(key.Address);
        foreach (var answer in change.Set)
            answers = answers.SetItem(answer.Address, AnswersExcept(answer.Key).Add(answer));

        return new DnsState(Pods.SetItem(change.Attachment, new PodAnswers(change.Pod, answers)));

        ImmutableArray<DnsAnswer> AnswersExcept(DnsAnswerKey key) => answers.GetValueOrDefault(key.Address, []).RemoveAll(answer => answer.Key == key);
    }
}

/// <param name="Pod">NAMESPACE/NAME.</param>
public sealed record PodAnswers(string Pod, ImmutableSortedDictionary<IpAddress, ImmutableArray<DnsAnswer>> ByAddress)
{
    public IEnumerable<DnsAnswer> All => ByAddress.Values.SelectMany(answers => answers);

    public ImmutableArray<DnsAnswer> Find(IpAddress address) => ByAddress.GetValueOrDefault(address, []);
}

public static class DnsStateSlice
{
    extension(NodeState state)
    {
        /// <summary>Empty in the running agent's state, because each answer would start a pass of the reconciler.</summary>
        public DnsState Dns => state.Slice<DnsState>();
    }
}

/// <summary>Supplies policy evaluation with the names that a connection's source has resolved to its target.</summary>
internal sealed class ResolvedNames : IResolvedNames
{
    public IEnumerable<string> NamesOf(NodeState state, ConnectionTuple connection) =>
        from pod in state.Dns.Pods
        where state.Ports.GetValueOrDefault(pod.Key)?.Addresses.Any(a => a.Address == connection.Source) == true
        from answer in pod.Value.Find(connection.Target)
        where answer.Status == DnsAnswerStatus.Valid
        from name in answer.Names
        select name;
}
