using System.Collections.Immutable;

namespace Fabric.Diagnosis;

/// <summary>The result of testing a <see cref="Hypothesis"/>. A <see cref="Finding"/> confirms it.</summary>
internal abstract record Verdict;

/// <summary>Facts that bear on the failure, and don't explain it.</summary>
internal sealed record Observation(params ImmutableArray<string> Sentences) : Verdict;

/// <summary>A fact that contradicts a connection's successes, although nothing is known to have failed.</summary>
/// <param name="Text">Completes a sentence.</param>
internal sealed record Doubt(string Text) : Verdict;

/// <param name="What">The cause that the facts exclude, as a noun phrase.</param>
internal sealed record RuledOut(string What) : Verdict;

/// <param name="What">What only <c>--probe</c> can check, as a noun phrase.</param>
internal sealed record NotChecked(string What) : Verdict;
