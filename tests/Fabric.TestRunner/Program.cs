using System.CommandLine;
using Fabric.Lab;
using Fabric.TestRunner;

var checkout = Checkout.Read(LabCheckout.Root);
var all = new Option<bool>("--all") { Description = "Run the shards of the full tier that have no green result for this tree" };
var again = new Option<bool>("--again") { Description = "With --all: also run the shards that are green" };
var status = new Option<bool>("--status") { Description = "Run nothing, and print the shards' results. The exit code is 1 unless all are green" };
var feature = new Option<string?>("--feature") { Description = $"Run one feature's tests on both datapaths: {string.Join(", ", Features.Names(checkout))}" };
var filter = new Option<string?>("--filter") { Description = "Run only the tests that this expression of dotnet test --filter selects" };
var format = new Option<string>("--output") { Description = "The format of the summary", DefaultValueFactory = _ => "table" }.AcceptOnlyFromAmong("table", "json");
var names = new Argument<string[]>("names") { Description = "Test projects, or with --all also shards", Arity = ArgumentArity.ZeroOrMore };
var command = new RootCommand("""
    Builds and runs Fabric's tests. The last line counts them, and the exit code is 0 only if tests ran and none failed.

    Examples:
      scripts/test.sh                          the quick tier (make test)
      scripts/test.sh Fabric.Ovs.Tests         one project (make test ONLY=…)
      scripts/test.sh --feature bgp            one feature (make test FEATURE=bgp)
      scripts/test.sh --all kernel-routing     one shard (make test-all SHARD=…)
      scripts/test.sh --status --output json   the shards' results (make test-status)
    """) { all, again, status, feature, filter, format, names };
command.SetAction(async (parsed, cancellationToken) =>
{
    var request = new Request(parsed.GetValue(all), parsed.GetValue(feature), parsed.GetValue(names) ?? [], parsed.GetValue(filter));
    var session = new Session(checkout, parsed.GetValue(format) == "json");
    try
    {
        return parsed.GetValue(status)
            ? await session.ShowStatusAsync(cancellationToken) : await session.RunAsync(request, parsed.GetValue(again), cancellationToken);
    }
    catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
    {
        await Console.Error.WriteLineAsync(request.IsFull ? "\nStopped. The next run keeps the shards that are green." : "\nStopped.");
        return 130;
    }
});
return await command.Parse(args).InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = TimeSpan.FromSeconds(20) });
