using Fabric.Actors;
using Fabric.Encryption;
using Fabric.Encryption.Agent;
using Fabric.Messages;
using static Fabric.Encryption.Agent.ClusterKeys.Command;

namespace Fabric.Cluster.Tests;

[Trait("Feature", "encryption")]
public sealed class ClusterKeysTests
{
    private static readonly NodeName s_a = new("node-a"), s_b = new("node-b");

    private readonly ClusterKeys _entity = new();
    private ClusterKeys.State _state;

    public ClusterKeysTests() => _state = _entity.Initial;

    [Fact]
    public void A_key_belongs_to_one_node_and_publishing_it_again_writes_nothing()
    {
        Assert.Equal(1, Do(Keys(s_a, 1)));
        Assert.Equal(0, Do(Keys(s_a, 1)));

        Assert.Equal(RejectionCode.KeyInUse, Refusal(Keys(s_b, 1)));
    }

    [Fact]
    public void A_withdrawal_leaves_the_keys_of_a_reinstalled_node()
    {
        Do(Keys(s_a, 1));

        Assert.Equal(0, Do(new Withdraw(new NodeRef(s_a, "earlier"), "removed")));
        Assert.Equal(1, Do(new Withdraw(new NodeRef(s_a, "uid"), "removed")));
        Assert.Empty(_state.Members);
    }

    [Fact]
    public void A_rotation_expires_the_newest_key_once()
    {
        Assert.Equal(RejectionCode.UnknownNode, Refusal(new Rotate(null, "")));
        Do(Keys(s_a, 1));
        Do(Keys(s_b, 2));

        Assert.Equal(1, Do(new Rotate(s_a, "")));
        Assert.Equal(0, Do(new Rotate(s_a, "")));
        Do(Keys(s_a, 1, 3));

        Assert.Equal([Key(1), null], _state.Members.Values.Select(entry => entry.ExpiredKey));
        Do(new Rotate(null, ""));
        Assert.Equal([Key(3), Key(2)], _state.Members.Values.Select(entry => entry.ExpiredKey));
    }

    private static PublicKey Key(int number) => new([.. Enumerable.Repeat((byte)number, PublicKey.Bytes)]);

    private static Publish Keys(NodeName node, params int[] numbers) =>
        new(new ClusterKeyEvent.KeysPublished(node, "uid", 61_820, [.. numbers.Select((number, i) => new WireGuardKey(i + 1, Key(number)))], IsStrict: false));

    /// <returns>The number of events.</returns>
    private int Do(ICommand command)
    {
        var events = Assert.IsType<Decision.Accepted>(_entity.Decide(_state, command, default)).Events;
        _state = events.Aggregate(_state, _entity.Evolve);
        return events.Length;
    }

    private RejectionCode Refusal(ICommand command) => Assert.IsType<Decision.Rejected>(_entity.Decide(_state, command, default)).Reason.Code;
}
