using Fabric.Ui.Journals;
using Microsoft.AspNetCore.Components;

namespace Fabric.Ui.State;

/// <summary>A component that shows something of the page's moment: it loads anew when moment, selection or journals change.</summary>
/// <remarks>
/// Override <see cref="LoadAsync"/>. Only the newest call counts: an older one is cancelled, so that a drag of the timeline doesn't wait for moments that
/// it has left. Calls take turns, so one that notices this late can't overwrite a newer answer; but <see cref="State"/> may change at each await.
/// What LoadAsync throws for a user to read is in <see cref="Fault"/>.
/// </remarks>
public abstract class View : ComponentBase, IDisposable
{
    private readonly SemaphoreSlim _turn = new(1);
    private CancellationTokenSource? _loading;
    private Timer? _refresh;

    [Inject]
    public required ViewState State { get; init; }

    [Inject]
    internal JournalSource Journals { get; init; } = null!;

    /// <summary>Why there is no answer, in words for the user; null: there is one.</summary>
    protected string? Fault { get; private set; }

    /// <summary>Whether an answer is on its way.</summary>
    protected bool IsLoading { get; private set; }

    /// <summary>For a view of something that changes without an event in a journal: how often it loads again while it shows the present.</summary>
    protected virtual TimeSpan? RefreshEvery => null;

    /// <summary>Computes what is shown from <see cref="State"/> and the journals.</summary>
    protected abstract Task LoadAsync(CancellationToken cancellationToken);

    protected override Task OnInitializedAsync()
    {
        State.Changed += Reload;
        Journals.Renewed += Reload;
        if (Journals.IsLive && RefreshEvery is { } every)
            _refresh = new Timer(state => _ = InvokeAsync(() => State.At is null && !IsLoading ? ReloadAsync() : Task.CompletedTask), null, every, every);
        return ReloadAsync();
    }

    public void Dispose()
    {
        State.Changed -= Reload;
        Journals.Renewed -= Reload;
        _refresh?.Dispose();
        _loading?.Cancel();
        Dispose(true);
        GC.SuppressFinalize(this);
    }

    protected virtual void Dispose(bool disposing)
    {
    }

    private void Reload() => _ = InvokeAsync(ReloadAsync);

    private async Task ReloadAsync()
    {
        _loading?.Cancel();
        using var loading = _loading = new CancellationTokenSource();
        IsLoading = true;
        await _turn.WaitAsync();
        try
        {
            loading.Token.ThrowIfCancellationRequested();
            await LoadAsync(loading.Token);
            Fault = null;
        }
        catch (OperationCanceledException) when (loading.IsCancellationRequested)
        {
            return;
        }
        catch (Exception e) when (Faults.IsForUser(e))
        {
            Fault = e.Message;
        }
        finally
        {
            if (ReferenceEquals(_loading, loading))
                (_loading, IsLoading) = (null, false);
            _turn.Release();
        }
        StateHasChanged();
    }
}
