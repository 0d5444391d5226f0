using System.CommandLine;
using Fabric.Lab;
using Fabric.TestRunner;

var checkout = Checkout.Read(LabCheckout.Root);
var all = new Option<bool>("--all") { Description = "Run the shards of the full tier that have no green result for this tree" };
var release = new Option<bool>("--release") { Description = "As --all, but only the shards of the release gate" };
var again = new Option<bool>("--again") { Description = "With --all or --release: also run the shards that are green" };
var buildOnly = new Option<bool>("--build-only") { Description = "Build what the tests need, and run none" };
var noBuild = new Option<bool>("--no-build") { Description = "Run what --build-only has built, also on another machine at the same path. No result is stored" };
var status = new Option<bool>("--status") { Description = "Run nothing, and print the results of the shards that are asked for. The exit code is 1 unless all are green" };
var feature = new Option<string?>("--feature") { Description = $"Run one feature's tests on both datapaths: {string.Join(", ", Features.Names(checkout))}" };
var filter = new Option<string?>("--filter") { Description = "Run only the tests that this expression of dotnet test --filter selects" };
var format = new Option<string>("--output") { Description = "The format of the summary", DefaultValueFactory = _ => "table" }.AcceptOnlyFromAmong("table", "json");
var names = new Argument<string[]>("names") { Description = "Test projects, or with --all or --release also shards", Arity = ArgumentArity.ZeroOrMore };
var command = new RootCommand("""
    Builds and runs Fabric's tests. The last line of a run counts them, and its exit code is 0 only if tests ran and none failed.

    Examples:
      scripts/test.sh                          the quick tier (make test)
      scripts/test.sh Fabric.Ovs.Tests         one project (make test ONLY=…)
      scripts/test.sh --feature bgp            one feature (make test FEATURE=bgp)
      scripts/test.sh --release                the release gate (make test-release)
      scripts/test.sh --all kernel-routing     one shard (make test-all SHARD=…)
      scripts/test.sh --status --output json   the shards' results (make test-status)
      scripts/test.sh --status --release       whether this tree may be released
    """) { all, release, again, buildOnly, noBuild, status, feature, filter, format, names };
(Option Option, Option[] Others)[] conflicts =
[
    (release, [all]),
    (status, [again, buildOnly, noBuild, feature, filter]),
    (buildOnly, [again, noBuild, format]),
];
command.Validators.Add(result =>
{
    foreach (var (option, others) in conflicts)
    {
        if (IsGiven(option) && others.FirstOrDefault(IsGiven) is { } other)
            result.AddError($"{option.Name} can't be combined with {other.Name}.");
    }
    if (result.GetValue(names)?.FirstOrDefault(name => name.StartsWith('-')) is { } unknown)
        result.AddError($"There is no option {unknown}.");

    bool IsGiven(Option option) => result.GetResult(option) is { Implicit: false };
});
command.SetAction(async (parsed, cancellationToken) =>
{
    var isGate = parsed.GetValue(release);
    var isFull = isGate || parsed.GetValue(all) || parsed.GetValue(status);
    var request = new Request(isFull, parsed.GetValue(feature), parsed.GetValue(names) ?? [], parsed.GetValue(filter))
    {
        IsGate = isGate,
        NeedsGuest = await Machine.NeedsGuestAsync(cancellationToken),
    };
    var session = new Session(checkout, request, parsed.GetValue(format) == "json");
    try
    {
        if (parsed.GetValue(status))
            return await session.ShowStatusAsync(cancellationToken);
        return parsed.GetValue(buildOnly)
            ? await session.BuildAsync(cancellationToken) : await session.RunAsync(parsed.GetValue(again), parsed.GetValue(noBuild), cancellationToken);
    }
    catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
    {
        await Console.Error.WriteLineAsync(request.IsFull ? "\nStopped. The next run keeps the shards that are green." : "\nStopped.");
        return 130;
    }
});
return await command.Parse(args).InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = TimeSpan.FromSeconds(20) });
