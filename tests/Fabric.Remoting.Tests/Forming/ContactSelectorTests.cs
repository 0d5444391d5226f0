using Akka.Actor;

namespace Fabric.Remoting.Tests;

public sealed class ContactSelectorTests
{
    private static readonly Address[] s_members = [.. Enumerable.Range(1, 100).Select(n => new Address("akka.ssl.tcp", "fabric", $"192.0.2.{n}", 9442))];

    [Fact]
    public void Clients_spread_evenly_over_the_members()
    {
        var clients = Enumerable.Range(0, 4900).CountBy(n => ChoiceOf($"node-{n}").Current!).ToList();

        Assert.Equal(s_members.Length, clients.Count);
        Assert.All(clients, member => Assert.InRange(member.Value, 25, 75));
    }

    [Fact]
    public void Refusals_never_lead_to_more_than_three_members() => Assert.Equal(3, Tried(choice => choice.RecordRefusal(choice.Current!)));

    [Fact]
    public void All_members_are_tried_while_none_is_reachable() => Assert.Equal(s_members.Length, Tried(choice => choice.RecordUnreachable(choice.Current!)));

    [Fact]
    public void A_client_stays_with_its_member_when_another_one_leaves()
    {
        var choice = ChoiceOf("node");
        var member = choice.Current;

        choice.Update(s_members.Except([s_members.First(other => other != member)]));

        Assert.Equal(member, choice.Current);
    }

    private static int Tried(Action<ContactSelector> fail)
    {
        var (choice, tried) = (ChoiceOf("node"), new HashSet<Address>());
        for (var attempt = 0; attempt < 300; attempt++, fail(choice))
            tried.Add(choice.Current!);
        return tried.Count;
    }

    private static ContactSelector ChoiceOf(string node)
    {
        var choice = new ContactSelector(node);
        choice.Update(s_members);
        return choice;
    }
}
