using System.Text;
using System.Text.Json.Nodes;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Services;

namespace Fabric.Node.Tests;

public sealed class NodeStateSnapshotTests
{
    private static readonly NodeState s_state = NodeState.Initial
        .With(PolicyState.Empty.Apply(7, new PoliciesChanged("test", [], [], [], [], [new PodPolicies("default", "db", null, false, true, false, [])], [])))
        .With(ServiceState.Empty.With(ServiceScope.All, hasSynced: true)) with { Ordering = 9 };

    [Fact]
    public void A_stored_slice_is_a_property_of_the_snapshot_and_comes_back()
    {
        var read = Read(json =>
        {
            Assert.Equal(7, (int)json["policies"]!["sequenceNr"]!);
            Assert.False(json.ContainsKey("services"));
        });

        Assert.Equal(s_state.Policies.Pods.Keys, read.Policies.Pods.Keys);
        Assert.Same(ServiceState.Empty, read.Services);
        Assert.Equal(NodeStateSnapshot.Of(s_state).Payload.ToArray(), NodeStateSnapshot.Of(read).Payload.ToArray());
    }

    [Fact]
    public void A_slice_that_is_missing_or_null_is_empty()
    {
        Assert.Same(PolicyState.Empty, Read(json => json.Remove("policies")).Policies);
        Assert.Same(PolicyState.Empty, Read(json => json["policies"] = null).Policies);
    }

    [Fact]
    public void The_slice_of_an_unknown_feature_is_skipped()
    {
        var read = Read(json => json.Insert(0, "unknownFeature", JsonNode.Parse("""{"policies":{"sequenceNr":1}}""")));

        Assert.Equal((9, 7), (read.Ordering, read.Policies.SequenceNr));
    }

    private static NodeState Read(Action<JsonObject> edit)
    {
        var snapshot = NodeStateSnapshot.Of(s_state);
        var json = JsonNode.Parse(snapshot.Payload.Span)!.AsObject();
        edit(json);
        return NodeStateSnapshot.Read(snapshot with { Payload = Encoding.UTF8.GetBytes(json.ToJsonString()) })!;
    }
}
